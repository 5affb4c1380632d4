local ids = { IDS }
local requests = {}
local at = 0
-- The requests are written once, because the client shares the CPUs with the server.
init = function()
   for n, id in ipairs(ids) do
      requests[n] = wrk.format("GET", wrk.path .. id)
   end
end
request = function()
   at = at % #ids + 1
   return requests[at]
end
