-- Performs operations on buckets, in their order and at one time of the server's clock.
--
-- KEYS: the key of the epoch, the key of the node, and the keys of the buckets.
-- ARGV: the mode ("fenced", "acknowledged", "managed" or "unprotected") and the quarantine in
-- microseconds. From the caller's last probe, the role ("primary", "replica" or "unknown") and the
-- number of evicted keys (empty if Redis does not evict). Then the operations:
--   check n (bucket cost)*n                          takes all costs or none
--   charge bucket cost                               takes a cost, below zero if necessary
--   refund bucket cost                               returns a cost; 2^53 or more resets the bucket
--   once marker milliseconds (charge or refund)      counts the cost as 0 while the marker, an
--                                                    index in KEYS, exists
--   unless marker (once)                             does so for a second marker, and never sets it
--   lend bucket id tokens microseconds n (settled)*n settles leases, and grants one
--   settle bucket n (settled)*n                      settles leases
-- A bucket is its index in KEYS and its shape: units per token, units per microsecond, and tokens
-- of a full bucket. At its first mention, the initial content and the history of its limit follow;
-- see origin.rs.
-- A settled lease is its id, its epoch and its unspent tokens.
-- Returns the epoch and a list of integers for each operation.

local clock = redis.call('TIME')
local now = tonumber(clock[1]) * 1e6 + tonumber(clock[2])

local at_word = 4
local function word()
    at_word = at_word + 1
    return ARGV[at_word]
end
local function number()
    return tonumber(word())
end

-- Returns a section of INFO, or nil on Redis Enterprise, which does not allow that in a script.
local function info(section)
    local text = redis.pcall('INFO', section)
    if type(text) == 'string' then
        return text
    elseif not string.find(text.err, 'not allowed from script', 1, true) then
        error(text)
    end
end

-- An epoch is a period in which Redis has lost no debit. A new one starts if the stored one is
-- missing, if its buckets may be incomplete, or if the clock stepped back to before its start.
local mode, probed_role, probed_evictions = ARGV[1], ARGV[3], ARGV[4]
local is_strict = mode == 'fenced' or mode == 'acknowledged'
local replication, replid = '', ''
if mode ~= 'unprotected' then
    replication = info('replication')
    if not replication and is_strict then
        return redis.error_reply('ERR Redis does not allow INFO in a script')
    end
    replication = replication or (probed_role == 'primary' and 'role:master' or '')
    if not string.find(replication, 'role:master', 1, true) then
        -- A writable replica has the identity of its primary.
        return redis.error_reply('READONLY only the primary has buckets')
    end
    replid = string.match(replication, 'master_replid:(%x+)') or ''
end
local identity = mode == 'fenced' and replid or ''
local epoch, node = unpack(redis.call('MGET', KEYS[1], KEYS[2]))
local known, start = string.match(epoch or '', '^(%x*)%-(%d+)$')
start = tonumber(start)
-- The replication ID and the process at the previous run, the epoch that had no predecessor, and
-- the number of evicted keys with the time of its last change.
local last_replid, last_process, first_epoch, evictions, evicted_at = string.match(node or '', '^(%x*) (%S*) (%S*) ?(%d*) ?(%d*)$')
evictions, evicted_at = tonumber(evictions or '') or 0, math.min(tonumber(evicted_at or '') or 0, now)

-- Bytes that this process has received as a replica. Redis 6 does not count them.
local function replicated_bytes()
    return string.match(redis.call('INFO', 'stats'), 'total_net_repl_input_bytes:(%d+)') or '0'
end

-- Returns a text that changes when the server restarts or receives data from another primary.
local function process()
    if not is_strict then
        return ''
    end
    return string.match(redis.call('INFO', 'server'), 'run_id:(%x+)') .. '/' .. replicated_bytes()
end

local function may_have_lost_debits()
    if not is_strict or last_replid == replid then
        return false
    end
    if not last_replid then
        return known ~= identity
    end
    local predecessor = string.match(replication, 'master_replid2:(%x+)')
    if string.find(predecessor, '^0+$') then
        -- A primary also takes a new ID when it creates or frees its replication backlog: for its
        -- first replica or a backup, and some time after the last one has left. Unlike a promotion,
        -- this records no predecessor.
        return process() ~= last_process
    end
    -- With acknowledgements, a promoted replica has all debits. A server that restarts from a
    -- snapshot also names the previous ID, but its process has received nothing from a primary.
    return mode ~= 'acknowledged' or predecessor ~= last_replid or replicated_bytes() == '0'
end

local is_first = not epoch
local has_epoch = start and start <= now
if not has_epoch or may_have_lost_debits() then
    if has_epoch and probed_role == 'unknown' then
        -- A managed Redis would keep its buckets, and any other must not use them. The caller's
        -- next probe tells which this is.
        return redis.error_reply('ERR Redis has failed over, and its settings have not been read yet')
    end
    start = now
    epoch = identity .. '-' .. string.format('%.0f', start)
    redis.call('SET', KEYS[1], epoch)
end
-- Any unknown bucket may have been evicted, so it fills from the last eviction that was noticed.
-- The count also changes in a failover, which can hide the last evictions of the old primary.
if probed_evictions ~= '' then
    local count = tonumber(string.match(info('stats') or '', 'evicted_keys:(%d+)') or probed_evictions)
    if count ~= evictions then
        evictions, evicted_at = count, now
    end
end
-- The other modes record no process, and without one the next backup would look like a restart.
local lacks_process = is_strict and last_process == ''
if is_first or last_replid ~= replid or lacks_process or evicted_at == now then
    first_epoch = is_first and epoch or first_epoch or ''
    redis.call('SET', KEYS[2], string.format('%s %s %s %.0f %.0f', replid, process(), first_epoch, evictions, evicted_at))
end
-- Buckets that an earlier epoch may have used are empty until the quarantine ends.
local open = start + tonumber(ARGV[2])
-- From this moment no other primary admits tokens.
local alone = first_epoch == epoch and start or open

local DENIED, GRANTED, QUARANTINED = 0, 1, 2
local MAX_DEBT = 86400e6
local MAX_LEASES = 64
-- While Redis evicts, an unknown bucket is not full. A full one is then kept for this long, so that
-- a client who returns after the time that it was told is admitted.
local EVICTION_GRACE = 3600e6
local loaded = {}
local changed = {}

local function room(bucket)
    return math.max(0, (bucket.burst - bucket.lent) * bucket.per_token - bucket.units)
end

local function fill(bucket, moment)
    local elapsed = moment - bucket.at
    if elapsed > 0 then
        bucket.units = bucket.units + math.min(room(bucket), elapsed * bucket.per_micro)
        bucket.at = moment
    end
end

local function remove_lease(bucket, at)
    bucket.lent = bucket.lent - bucket.leases[at].tokens
    table.remove(bucket.leases, at)
end

-- Removes expired leases without a credit, each at its own end. From then on the bucket can fill
-- further.
local function expire(bucket, moment)
    while true do
        local first
        for place, lease in ipairs(bucket.leases) do
            if lease.ends <= moment and (not first or lease.ends < bucket.leases[first].ends) then
                first = place
            end
        end
        if not first then
            return
        end
        fill(bucket, bucket.leases[first].ends)
        remove_lease(bucket, first)
    end
end

-- Loads a bucket. Buckets of other epochs are ignored, unless a full bucket would replace them.
local function stored(key, initial)
    local text = redis.call('GET', key)
    if not text then
        return nil
    end
    local held = cmsgpack.unpack(text)
    if held[1] ~= epoch and initial ~= 'full' then
        return nil
    end
    local bucket = {
        per_token = held[2], per_micro = held[3], burst = held[4],
        units = held[5], at = held[6], leases = {}, lent = 0, known = true,
    }
    for place = 7, #held, 3 do
        if held[place + 1] == 0 then
            bucket.units = -held[place]
        else
            table.insert(bucket.leases, { id = held[place], tokens = held[place + 1], ends = held[place + 2] })
            bucket.lent = bucket.lent + held[place + 1]
        end
    end
    return bucket
end

-- Returns the versions in the history of a limit, the oldest first.
local function versions_of(history)
    local versions = {}
    for since, per_token, per_micro, burst in string.gmatch(string.match(history, '^%d+ %d+(.*)$') or '', '(%d+) (%d+) (%d+) (%d+)') do
        table.insert(versions, {
            since = tonumber(since), per_token = tonumber(per_token), per_micro = tonumber(per_micro), burst = tonumber(burst),
        })
    end
    return versions
end

-- Returns the whole tokens of an unknown bucket, and the moment from which it fills.
local function unknown(initial, history, burst)
    local created, refilled = string.match(history, '^(%d+) (%d+)')
    created = tonumber(created) or 0
    local tokens, at = 0, math.max(open, evicted_at, math.min(created, now))
    local is_new = math.max(alone, evicted_at) <= created
    if initial == 'full' or (initial == 'auto' and is_new) or at < (tonumber(refilled) or 0) then
        return burst, now
    end
    local old
    for _, version in ipairs(versions_of(history)) do
        local change = math.min(version.since, now)
        if old and change > at then
            tokens = math.min(old.burst, tokens + math.floor((change - at) * old.per_micro / old.per_token))
            at = change
        end
        old = version
    end
    return math.min(tokens, burst), at
end

-- Returns the moment before which the unknown buckets of a limit do not fill, or 0; see
-- `Origin::is_ahead`.
local function empty_until(initial, history)
    return initial == 'empty' and tonumber(string.match(history, '^%d+') or 0) or 0
end

-- Sets the content, which is not below the largest debt.
local function set_units(bucket, units)
    local full = bucket.burst * bucket.per_token
    local deepest = math.min(math.max(MAX_DEBT * bucket.per_micro, full), 2 ^ 53 - 1 - full)
    bucket.units = math.max(units, -deepest)
end

local function denial(bucket)
    return bucket.at > now and QUARANTINED or DENIED
end

-- After the clock stepped back, the bucket fills from the current time on, and its leases keep
-- their remaining time.
local function step_back(bucket, place)
    if bucket.at > now and bucket.at > open then
        local step = bucket.at - math.max(now, open)
        bucket.at = bucket.at - step
        for _, lease in ipairs(bucket.leases) do
            lease.ends = lease.ends - step
        end
        changed[place] = true
    end
end

-- Returns floor(a * b / c) for a < c by long multiplication, because the product can exceed 2^53.
local function scaled(a, b, c)
    local quotient, rest = 0, 0
    local function add(n)
        if rest >= c - n then
            quotient, rest = quotient + 1, rest - (c - n)
        else
            rest = rest + n
        end
    end
    for bit = 52, 0, -1 do
        quotient = 2 * quotient
        add(rest)
        if b >= 2 ^ bit then
            b = b - 2 ^ bit
            add(a)
        end
    end
    return quotient
end

local function has_shape(bucket, shape)
    return bucket.per_token == shape.per_token and bucket.per_micro == shape.per_micro and bucket.burst == shape.burst
end

-- Changes the shape at a moment, and returns whether it was another one. The tokens that fit
-- remain, with their fraction.
local function reshape(bucket, shape, moment)
    if has_shape(bucket, shape) then
        return false
    end
    expire(bucket, moment)
    fill(bucket, moment)
    local tokens = math.floor(bucket.units / bucket.per_token)
    local fraction = scaled(bucket.units - tokens * bucket.per_token, shape.per_token, bucket.per_token)
    bucket.per_token, bucket.per_micro, bucket.burst = shape.per_token, shape.per_micro, shape.burst
    set_units(bucket, math.min(tokens * shape.per_token + fraction, math.max(0, shape.burst - bucket.lent) * shape.per_token))
    return true
end

-- Applies each change of the limit at the moment at which it was made, like
-- `LendingBucket::follow`.
--
-- The result is stored also for a denied call, because the key of a lowered limit must live longer.
-- The exception is a shape that the caller's history lacks: it may be newer, and the denials of a
-- lagging server must not keep the bucket at the previous rate.
local function follow(bucket, place, shape, history)
    local versions, at = versions_of(history), bucket.at
    local is_outdated, may_store, has_changed = not has_shape(bucket, shape), #versions == 0, false
    for _, version in ipairs(versions) do
        may_store = may_store or version.since > at or has_shape(bucket, version)
    end
    for n, version in ipairs(versions) do
        local was_current = not versions[n + 1] or versions[n + 1].since > at
        if version.since <= now and (version.since > at or (is_outdated and was_current)) then
            has_changed = reshape(bucket, version, math.max(version.since, at)) or has_changed
        end
    end
    if (reshape(bucket, shape, now) or has_changed) and may_store then
        changed[place] = true
    end
end

-- Reads a bucket from the arguments. Returns its current state and its index in KEYS.
local function take_bucket(keeps_shape)
    local place = number() + 2
    local shape = { per_token = number(), per_micro = number(), burst = number() }
    local bucket = loaded[place]
    if not bucket then
        local initial, history = word(), word()
        bucket = stored(KEYS[place], initial)
        if not bucket then
            local tokens, at = unknown(initial, history, shape.burst)
            bucket = {
                per_token = shape.per_token, per_micro = shape.per_micro, burst = shape.burst,
                units = tokens * shape.per_token, at = at, leases = {}, lent = 0,
            }
            -- Unless it is stored, the next eviction of any key would empty the bucket again.
            local is_refilling = at == evicted_at and (now - at) * shape.per_micro < (shape.burst - tokens) * shape.per_token
            if is_refilling or empty_until(initial, history) > now then
                changed[place] = true
            end
        end
        loaded[place], bucket.initial, bucket.history = bucket, initial, history
        step_back(bucket, place)
        if bucket.known and not keeps_shape then
            follow(bucket, place, shape, history)
        end
        expire(bucket, now)
        fill(bucket, now)
    elseif not keeps_shape and reshape(bucket, shape, now) and bucket.known then
        changed[place] = true
    end
    return bucket, place
end

-- Microseconds until a number of units is added. During the quarantine none is added.
local function micros(bucket, units)
    if units <= 0 then
        return 0
    end
    return math.ceil(units / bucket.per_micro) + math.max(0, bucket.at - now)
end

-- Microseconds until the bucket holds a cost. A cost that does not fit beside the leased tokens
-- waits until leases expire.
local function until_held(bucket, cost)
    local needed = cost * bucket.per_token
    local units, lent, moment = bucket.units, bucket.lent, math.max(bucket.at, now)
    if needed <= (bucket.burst - lent) * bucket.per_token then
        return micros(bucket, needed - units)
    end
    table.sort(bucket.leases, function(one, other)
        return one.ends < other.ends
    end)
    for _, lease in ipairs(bucket.leases) do
        local most = math.max(units, (bucket.burst - lent) * bucket.per_token)
        units = math.min(most, units + math.max(0, lease.ends - moment) * bucket.per_micro)
        moment, lent = math.max(moment, lease.ends), lent - lease.tokens
        if needed <= (bucket.burst - lent) * bucket.per_token then
            break
        end
    end
    return math.max(0, math.ceil((needed - units) / bucket.per_micro)) + moment - now
end

-- Appends the whole tokens, the microseconds until the bucket holds the cost and until it is full,
-- and the owed tokens.
local function level(reply, bucket, cost)
    local tokens = math.floor(bucket.units / bucket.per_token)
    table.insert(reply, math.max(0, tokens))
    table.insert(reply, cost > 0 and until_held(bucket, cost) or 0)
    table.insert(reply, micros(bucket, bucket.burst * bucket.per_token - bucket.units))
    table.insert(reply, math.max(0, -tokens))
end

local function settle(bucket, place)
    for _ = 1, number() do
        local id, of, unspent = word(), word(), number()
        for n, lease in ipairs(bucket.leases) do
            if lease.id == id and of == epoch then
                remove_lease(bucket, n)
                bucket.units = bucket.units + math.min(room(bucket), math.min(unspent, lease.tokens) * bucket.per_token)
                changed[place] = true
                break
            end
        end
    end
end

local calls = {}

function calls.check()
    local asks, reply = {}, { GRANTED }
    for n = 1, number() do
        local bucket, place = take_bucket()
        asks[n] = { bucket = bucket, place = place, cost = number() }
        local is_short = asks[n].cost > 0 and bucket.units < asks[n].cost * bucket.per_token
        -- An exhausted bucket denies the call also if another one is in quarantine.
        if is_short and reply[1] ~= DENIED then
            reply[1] = denial(bucket)
        end
    end
    local granted = reply[1] == GRANTED
    for _, ask in ipairs(asks) do
        if granted and ask.cost > 0 then
            ask.bucket.units = ask.bucket.units - ask.cost * ask.bucket.per_token
            changed[ask.place] = true
        end
        level(reply, ask.bucket, granted and 0 or ask.cost)
    end
    return reply
end

function calls.charge(is_retry)
    local bucket, place = take_bucket()
    local cost, granted = number(), bucket.units >= bucket.per_token
    if cost > 0 and not is_retry then
        set_units(bucket, bucket.units - cost * bucket.per_token)
        changed[place] = true
    end
    local reply = { granted and GRANTED or denial(bucket) }
    level(reply, bucket, granted and 0 or 1)
    return reply
end

function calls.refund(is_retry)
    local bucket, place = take_bucket()
    local tokens = number()
    -- An unknown bucket has no spent tokens, so only a reset fills it.
    if not is_retry and (bucket.known or changed[place] or tokens >= 2 ^ 53) then
        bucket.units = bucket.units + math.min(room(bucket), tokens * bucket.per_token)
        changed[place] = true
    end
    return {}
end

function calls.once(is_known)
    local marker = KEYS[number() + 2]
    local is_retry = not redis.call('SET', marker, '', 'NX', 'PX', word())
    return calls[word()](is_retry or is_known)
end

function calls.unless()
    local is_known = redis.call('EXISTS', KEYS[number() + 2]) == 1
    return calls[word()](is_known)
end

function calls.settle()
    -- A lease may be older than a change of the limit.
    settle(take_bucket(true))
    return {}
end

function calls.lend()
    local bucket, place = take_bucket()
    local id, tokens, lifetime = word(), number(), number()
    settle(bucket, place)
    local known
    for _, lease in ipairs(bucket.leases) do
        known = lease.id == id and lease or known
    end
    local reply = { GRANTED }
    if known then
        -- A request with the same id and another number of tokens is refused.
        reply[1] = known.tokens == tokens and GRANTED or DENIED
    elseif bucket.units >= tokens * bucket.per_token and #bucket.leases < MAX_LEASES then
        bucket.units = bucket.units - tokens * bucket.per_token
        bucket.lent = bucket.lent + tokens
        table.insert(bucket.leases, { id = id, tokens = tokens, ends = now + lifetime })
        changed[place] = true
    else
        reply[1] = denial(bucket)
    end
    level(reply, bucket, reply[1] == GRANTED and 0 or tokens)
    if reply[1] == DENIED and reply[3] == 0 then
        -- The bucket has the largest number of leases.
        reply[3] = 1
        for _, lease in ipairs(bucket.leases) do
            reply[3] = reply[3] == 1 and lease.ends - now or math.min(reply[3], lease.ends - now)
        end
    end
    return reply
end

local replies = { epoch }
while at_word < #ARGV do
    table.insert(replies, calls[word()]())
end

-- A bucket expires when it is full and has no leases, because an unknown bucket is full too.
for place in pairs(changed) do
    local bucket = loaded[place]
    local held = { epoch, bucket.per_token, bucket.per_micro, bucket.burst, bucket.units, bucket.at }
    if bucket.units < 0 then
        -- A debt is the id of a lease without tokens, so that a bucket without debt needs no field
        -- for it.
        held[5], held[7], held[8], held[9] = 0, -bucket.units, 0, bucket.at
    end
    local ends = bucket.at + (bucket.burst * bucket.per_token - bucket.units) / bucket.per_micro
    -- After a reset, a bucket can have more tokens than an unknown one. It must live until that is
    -- full too.
    local tokens, at = unknown(bucket.initial, bucket.history, bucket.burst)
    at = math.max(at, empty_until(bucket.initial, bucket.history))
    ends = math.max(ends, at + (bucket.burst - tokens) * bucket.per_token / bucket.per_micro)
    for _, lease in ipairs(bucket.leases) do
        table.insert(held, lease.id)
        table.insert(held, lease.tokens)
        table.insert(held, lease.ends)
        -- Leased tokens return at the rate after the end of the leases.
        ends = math.max(ends, lease.ends + bucket.lent * bucket.per_token / bucket.per_micro)
    end
    if now - evicted_at < EVICTION_GRACE then
        ends = math.max(ends, now) + EVICTION_GRACE
    end
    local lives = string.format('%.0f', math.ceil((math.max(ends, now) - now) / 1000) + 1)
    redis.call('SET', KEYS[place], cmsgpack.pack(held), 'PX', lives)
end
return replies
