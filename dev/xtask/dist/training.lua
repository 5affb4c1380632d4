-- A script for wrk with the requests of a shop: mostly browsing, some checkouts and a few edits.
-- KEY is the demo's admin key. It shares nothing with the scripts of the lab, so that the
-- benchmarks do not measure the training itself.
local key = os.getenv("KEY")
local products, categories, words, held, confirmed = {}, {}, {}, {}, {}
local sent = 0
-- Global, because `done` runs in another interpreter and reads them from there.
failures, first_failure, orders = 0, "none", 0

-- Sends one request before the load starts. It retries, because a new server responds to searches
-- with 503 until it has its index.
local function curl(path, options)
   local url = string.format("http://%s:%s%s", wrk.host, wrk.port, path)
   local pipe = io.popen(string.format("curl -fs --retry 300 --retry-max-time 300 %s '%s'", options or "", url))
   local body = pipe:read("*a")
   pipe:close()
   return body
end

local function any(list)
   return list[math.random(#list)]
end

-- Four of five visits go to the same 20 products.
local function product()
   return products[math.random(math.random(5) == 1 and #products or 20)]
end

local function get(path)
   return wrk.format("GET", (path:gsub(" ", "%%20")), { Host = wrk.headers.Host, Accept = "application/json", ["User-Agent"] = "training" })
end

local function send(method, path, body)
   sent = sent + 1
   local headers = { Host = wrk.headers.Host, Authorization = "Bearer " .. key, ["Content-Type"] = "application/json" }
   if method == "POST" then headers["Idempotency-Key"] = "training-" .. sent end
   if method == "PATCH" then headers["If-Match"] = "*" end
   return wrk.format(method, path, headers, body)
end

local function lines()
   local first = math.random(#products - 3)
   local parts = {}
   for index = first, first + math.random(0, 3) do
      table.insert(parts, string.format('{"sku":"%s","quantity":1}', products[index].sku))
   end
   return '{"lines":[' .. table.concat(parts, ",") .. "]}"
end

local function cart()
   return send("POST", "/v1/reservations", lines())
end

-- Takes the next step of a reservation from this list, or starts a new one if the list is empty.
local function advance(reservations, method, action, body)
   if #reservations == 0 then return cart() end
   return send(method, "/v1/reservations/" .. table.remove(reservations) .. action, body or "")
end

local function new_product()
   local body = '{"sku":"NEW-%d","name":"New %s","categories":["%s"],"regular_price":1990,"currency":"EUR","status":"active"}'
   return send("POST", "/v1/products", body:format(sent, any(words), any(categories)))
end

-- Each kind of request with its share, in percent.
local mix = {
   { 36, function() return get("/v1/products/" .. product().slug) end },
   { 6, function() return get("/v1/products/" .. product().id) end },
   { 2, function() return get("/v1/products/" .. product().slug .. "?market=ca&locale=fr") end },
   { 7, function() return get("/v1/products?limit=24&category=" .. any(categories)) end },
   { 2, function() return get("/v1/categories") end },
   { 14, function() return get("/v1/availability?sku=" .. product().sku .. "&sku=" .. any(products).sku) end },
   { 6, function() return get("/v1/search?q=" .. any(words) .. "&facet=color&facet=material&facet=size") end },
   { 2, function() return get("/v1/search?q=" .. any(words):sub(1, -2) .. "x&limit=5") end },
   { 4, function() return get("/v1/search?in_stock=true&attribute=color:blue&facet=size&category=" .. any(categories)) end },
   { 6, cart },
   { 2, function() return advance(held, "PATCH", "", lines()) end },
   { 2, function() return advance(held, "POST", "/release") end },
   { 3, function() return advance(held, "POST", "/confirm") end },
   { 3, function() return advance(confirmed, "POST", "/fulfill") end },
   { 2, function() return send("POST", "/v1/stock/" .. any(products).sku .. "/adjustments", '{"delta":20,"reason":"delivery"}') end },
   { 1, function() return send("GET", "/v1/reservations?limit=20") end },
   { 1, function() return send("PATCH", "/v1/variants/" .. any(products).variant, '{"regular_price":' .. math.random(90000, 99000) .. "}") end },
   { 1, new_product },
}
local draws = {}

function init()
   for offset = 0, 400, 100 do
      local page = curl("/v1/search?in_stock=true&limit=100&offset=" .. offset)
      for item in page:match('"items":(%b[])'):gmatch("%b{}") do
         local variant = item:match('"variant":(%b{})')
         local found = { id = item:match('"id":"(.-)"'), slug = item:match('"slug":"(.-)"') }
         found.variant, found.sku = variant:match('"id":"(.-)"'), variant:match('"sku":"(.-)"')
         table.insert(products, found)
         for word in found.slug:gmatch("%a%a%a%a+") do table.insert(words, word) end
      end
   end
   for category in curl("/v1/categories"):gmatch('"key":"(.-)"') do table.insert(categories, category) end
   -- The drill's ordinary traffic adds jobs and a worker.
   curl("/v1/drill", [[-X PUT -H "Authorization: Bearer $KEY" --json '{"fault":"no-fault"}']])
   for _, kind in ipairs(mix) do
      for _ = 1, kind[1] do table.insert(draws, kind[2]) end
   end
end

function request()
   return any(draws)()
end

function response(status, headers, body)
   -- A shop sells out of things, so a conflict is an ordinary response.
   if status >= 400 and status ~= 409 then
      failures = failures + 1
      if failures == 1 then first_failure = status .. " " .. body end
   elseif status < 300 and body:find('"lines":', 1, true) and not body:find('^{"items"') then
      local id, state = body:match('"id":"(.-)"'), body:match('"state":"(%a+)"')
      if state == "held" then table.insert(held, id) end
      if state == "confirmed" then table.insert(confirmed, id) end
      if state == "fulfilled" then orders = orders + 1 end
   end
end

local load

function setup(thread)
   load = thread
end

-- A profile of error responses would optimize the wrong code, and nothing else would reveal that.
function done(summary)
   local failed, fulfilled = load:get("failures"), load:get("orders")
   print(string.format("%d orders fulfilled, %d requests failed; the first failure: %s", fulfilled, failed, load:get("first_failure")))
   if fulfilled == 0 or failed > summary.requests / 200 then os.exit(1) end
end
