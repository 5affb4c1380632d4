-- Each global function sets wrk up for one journey. `variants` lists the id, the SKU and the
-- product's slug of each variant on sale.
local ffi = require("ffi")
ffi.cdef("int getpid(void);")
local run, sent = ffi.C.getpid(), 0
math.randomseed(run)
wrk.headers["Content-Type"] = "application/json"

local function unique()
   sent = sent + 1
   return string.format("%08x-%d-%d", math.random(2 ^ 30), run, sent)
end

local function with_key(method, path, body)
   wrk.headers["Idempotency-Key"] = unique()
   return wrk.format(method, path, nil, body)
end

-- One variant from each third of the list, so that no SKU occurs twice.
local function lines()
   local third = math.floor(#variants / 3)
   local function line(part)
      return '{"sku":"' .. variants[part * third + math.random(third)][2] .. '","quantity":1}'
   end
   return '{"lines":[' .. line(0) .. "," .. line(1) .. "," .. line(2) .. "]}"
end

function cart()
   request = function() return with_key("POST", "/v1/reservations", lines()) end
end

function checkout()
   local to_change, to_confirm = {}, {}
   response = function(_, _, body)
      if body:find('"state":"held"', 1, true) then
         local is_new = body:find('"version":1[,}]')
         table.insert(is_new and to_change or to_confirm, "/v1/reservations/" .. body:match('"id":"(.-)"'))
      end
   end
   request = function()
      if #to_confirm > 0 then return with_key("POST", table.remove(to_confirm) .. "/confirm", "") end
      if #to_change > 0 then return with_key("PATCH", table.remove(to_change), lines()) end
      return with_key("POST", "/v1/reservations", lines())
   end
end

function order()
   local next_step, paths = { held = "/confirm", confirmed = "/fulfill" }, {}
   response = function(_, _, body)
      local state = body:match('"state":"(%a+)"')
      if state == "fulfilled" then return end
      local step = assert(next_step[state], body)
      table.insert(paths, "/v1/reservations/" .. body:match('"id":"(.-)"') .. step)
   end
   request = function()
      if #paths > 0 then return with_key("POST", table.remove(paths), "") end
      return with_key("POST", "/v1/reservations", lines())
   end
end

function page()
   request = function() return wrk.format("GET", "/v1/products/" .. variants[math.random(#variants)][3]) end
end

function availability()
   local function sku() return "sku=" .. variants[math.random(#variants)][2] end
   request = function() return wrk.format("GET", "/v1/availability?" .. sku() .. "&" .. sku() .. "&" .. sku()) end
end

function reprice()
   wrk.headers["If-Match"] = "*"
   request = function()
      local body = '{"regular_price":' .. math.random(100000) .. "}"
      return wrk.format("PATCH", "/v1/variants/" .. variants[math.random(#variants)][1], nil, body)
   end
end

function create()
   request = function()
      local sku = unique()
      local body = '{"sku":"' .. sku .. '","name":"Lamp ' .. sku .. '","categories":["Lamps"],"regular_price":4900,"currency":"EUR","status":"active"}'
      return with_key("POST", "/v1/products", body)
   end
end
