-- Asks for a password where the route's metadata has a challenge. hashes.lua comes before this.
-- Each worker thread has its own copy of the variables.

local MAX_HEADER = 512
local MAX_REMEMBERED = 1000
-- A worker serves nobody while it hashes, so guesses get only a share of its time. One user's get less than
-- everybody's, so that the others can still log in.
local WINDOW_MS, WORKER_BUDGET_MS, USER_BUDGET_MS = 5000, 1000, 250

local verified, remembered = {}, 0
local window, spent, spent_on = 0, 0, {}

local function remember(hash, password)
  if remembered >= MAX_REMEMBERED then verified, remembered = {}, 0 end
  verified[hash], remembered = password, remembered + 1
end

-- Returns the status that refuses the request, or nil.
local function refusal(handle)
  local header = handle:headers():get("authorization") or ""
  if #header > MAX_HEADER or header:sub(1, 6):lower() ~= "basic " then return "401" end
  local user, password = decode(header:match("%S*$"), BASE64):match("^([^:%z]*):(%Z*)$")
  local hash = user and handle:metadata():get("user:" .. user)
  if not hash then return "401" end
  if verified[hash] == password then return nil end

  local start = handle:timestamp()
  if math.abs(start - window) > WINDOW_MS then window, spent, spent_on = start, 0, {} end
  if spent > WORKER_BUDGET_MS or (spent_on[hash] or 0) > USER_BUDGET_MS then return "429" end
  local right = verify(password, hash)
  local took = handle:timestamp() - start
  spent, spent_on[hash] = spent + took, (spent_on[hash] or 0) + took
  if not right then return "401" end
  remember(hash, password)
  return nil
end

function envoy_on_request(handle)
  local challenge = handle:metadata():get("challenge")
  if not challenge then return end
  -- Envoy lets a request pass when a script fails, so no error may get out.
  local finished, status = pcall(refusal, handle)
  if not finished then status = "500" end
  if status then
    handle:respond({ [":status"] = status, ["www-authenticate"] = challenge })
  else
    handle:headers():remove("authorization")
  end
end
