wrk.headers["Content-Type"] = "application/json"
local count = 0
local run = os.time() .. "-" .. math.random(1000000)
request = function()
   count = count + 1
   local body = string.format(
      '{"sku":"LAB-%s-%d","name":"Lamp %s-%d","description":"%s","categories":["lab"],"regular_price":%d,"currency":"EUR","status":"active"}',
      run, count, run, count, string.rep("a plain lamp of steel and glass ", 10), count)
   return wrk.format("POST", nil, nil, body)
end
