local requests, sent = {}, 0
init = function()
   for query in io.lines([[FILE]]) do
      local escaped = query:gsub("[^%w]", function(c) return string.format("%%%02X", c:byte()) end)
      requests[#requests + 1] = wrk.format("GET", wrk.path .. "&q=" .. escaped)
   end
end
request = function()
   sent = sent % #requests + 1
   return requests[sent]
end
