-- wrk sends prepared batches of requests from the file that is the argument of
-- the script. Each batch has its length (4 bytes, little-endian), and then as
-- many bytes. Every thread begins at another place of the file.
--
-- In the end one line of JSON: the counts, and the histogram of times in
-- microseconds as wrk left it (clients.py takes wrk's correction out again).

local ffi = require("ffi")

local batches = {}
local next_batch = 0
local threads = 0

function setup(thread)
   thread:set("offset", threads)
   threads = threads + 1
end

function init(args)
   local file = assert(io.open(args[1], "rb"))
   local bytes = file:read("*a")
   file:close()
   local at = 1
   while at <= #bytes do
      local a, b, c, d = bytes:byte(at, at + 3)
      local len = a + 256 * (b + 256 * (c + 256 * d))
      batches[#batches + 1] = bytes:sub(at + 4, at + 3 + len)
      at = at + 4 + len
   end
   next_batch = math.floor(#batches * offset / 7)
end

function request()
   next_batch = next_batch % #batches + 1
   return batches[next_batch]
end

-- Return the counts of the times, by microsecond. wrk's own latency(i) searches
-- from the start for each time, which can take far longer than the run.
local function counts_of(latency)
   local stats = ffi.cast(
      "struct { uint64_t count, limit, min, max, data[]; } **", latency)[0]
   assert(stats.max == latency.max, "this wrk has another layout of its stats")
   return stats.data
end

function done(summary, latency)
   local e = summary.errors
   io.write(string.format(
      '{"count": %d, "micros": %d, "errors": %d, "histogram": [',
      summary.requests, summary.duration,
      e.connect + e.read + e.write + e.status + e.timeout))
   local counts, comma = counts_of(latency), ""
   for time = latency.min, latency.max do
      if counts[time] > 0 then
         io.write(string.format("%s[%d, %d]", comma, time, tonumber(counts[time])))
         comma = ", "
      end
   end
   io.write("]}\n")
end
