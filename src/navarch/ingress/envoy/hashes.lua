-- The password hashes of htpasswd, for LuaJIT. PI, the hexadecimal digits of pi after the point, is defined before this.

local band, bor, bxor, bnot = bit.band, bit.bor, bit.bxor, bit.bnot
local lshift, rshift, rol, bswap, tobit = bit.lshift, bit.rshift, bit.rol, bit.bswap, bit.tobit

local LETTERS, DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz", "0123456789"
local BASE64, BCRYPT64, CRYPT64 = LETTERS .. DIGITS .. "+/", "./" .. LETTERS .. DIGITS, "./" .. DIGITS .. LETTERS

-- Decodes base 64, up to the first character that is not in the alphabet.
local function decode(text, alphabet)
  local bytes, pending, bits = {}, 0, 0
  for character in text:gmatch(".") do
    local position = alphabet:find(character, 1, true)
    if not position then break end
    pending, bits = bor(lshift(pending, 6), position - 1), bits + 6
    if bits >= 8 then
      bits = bits - 8
      bytes[#bytes + 1] = string.char(band(rshift(pending, bits), 255))
    end
  end
  return table.concat(bytes)
end

-- Words have 32 bits, and their highest byte comes first.
local function word_at(text, offset)
  local a, b, c, d = text:byte(offset + 1, offset + 4)
  return bor(lshift(a, 24), lshift(b, 16), lshift(c, 8), d)
end

local function bytes_of(word)
  return string.char(rshift(word, 24), band(rshift(word, 16), 255), band(rshift(word, 8), 255), band(word, 255))
end

local function repeated(text, length)
  return text:rep(math.ceil(length / #text)):sub(1, length)
end

local function padded(text)
  return text .. "\128" .. ("\0"):rep((55 - #text) % 64)
end

-- SHA-1 (RFC 3174)

local function sha1(text)
  local message = padded(text) .. bytes_of(0) .. bytes_of(#text * 8)
  local state, w = { 0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0 }, {}
  for block = 0, #message - 1, 64 do
    local a, b, c, d, e = unpack(state)
    for i = 0, 79 do
      w[i] = i < 16 and word_at(message, block + 4 * i) or rol(bxor(w[i - 3], w[i - 8], w[i - 14], w[i - 16]), 1)
      local f
      if i < 20 then f = bor(band(b, c), band(bnot(b), d)) + 0x5a827999
      elseif i < 40 then f = bxor(b, c, d) + 0x6ed9eba1
      elseif i < 60 then f = bor(band(b, c), band(b, d), band(c, d)) + 0x8f1bbcdc
      else f = bxor(b, c, d) + 0xca62c1d6 end
      a, b, c, d, e = tobit(rol(a, 5) + f + e + w[i]), a, rol(b, 30), c, d
    end
    for i, word in ipairs({ a, b, c, d, e }) do state[i] = tobit(state[i] + word) end
  end
  for i, word in ipairs(state) do state[i] = bytes_of(word) end
  return table.concat(state)
end

-- MD5 (RFC 1321), and the crypt that is built on it

local SINES, ROTATIONS = {}, { 7, 12, 17, 22, 5, 9, 14, 20, 4, 11, 16, 23, 6, 10, 15, 21 }
for i = 0, 63 do SINES[i] = tobit(math.floor(math.abs(math.sin(i + 1)) * 2 ^ 32)) end

local function md5(text)
  local message = padded(text) .. bytes_of(bswap(#text * 8)) .. bytes_of(0)
  local state = { 0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476 }
  for block = 0, #message - 1, 64 do
    local a, b, c, d = unpack(state)
    for i = 0, 63 do
      local f, index
      if i < 16 then f, index = bor(band(b, c), band(bnot(b), d)), i
      elseif i < 32 then f, index = bor(band(d, b), band(bnot(d), c)), 5 * i + 1
      elseif i < 48 then f, index = bxor(b, c, d), 3 * i + 5
      else f, index = bxor(c, bor(b, bnot(d))), 7 * i end
      local sum = a + f + SINES[i] + bswap(word_at(message, block + 4 * band(index, 15)))
      a, b, c, d = d, tobit(b + rol(sum, ROTATIONS[4 * rshift(i, 4) + band(i, 3) + 1])), b, c
    end
    for i, word in ipairs({ a, b, c, d }) do state[i] = tobit(state[i] + word) end
  end
  for i, word in ipairs(state) do state[i] = bytes_of(bswap(word)) end
  return table.concat(state)
end

local function md5_crypt(password, scheme, salt)
  local start = password .. scheme .. salt .. repeated(md5(password .. salt .. password), #password)
  local length = #password
  while length > 0 do
    start = start .. (length % 2 == 1 and "\0" or password:sub(1, 1))
    length = rshift(length, 1)
  end
  local digest = md5(start)
  for round = 0, 999 do
    local middle = (round % 3 > 0 and salt or "") .. (round % 7 > 0 and password or "")
    digest = md5(round % 2 == 1 and password .. middle .. digest or digest .. middle .. password)
  end
  local encoded = ""
  for _, group in ipairs({ { 1, 7, 13 }, { 2, 8, 14 }, { 3, 9, 15 }, { 4, 10, 16 }, { 5, 11, 6 }, { 12 } }) do
    local value = 0
    for _, position in ipairs(group) do value = value * 256 + digest:byte(position) end
    for i = 0, #group do encoded = encoded .. string.char(CRYPT64:byte(band(rshift(value, 6 * i), 63) + 1)) end
  end
  return encoded
end

-- bcrypt (Provos and Mazieres, 1999). Blowfish's state is one array: 18 subkeys, then four boxes of 256 words.

local function encipher(state, left, right)
  for i = 0, 15 do
    left = bxor(left, state[i])
    local f = state[18 + rshift(left, 24)] + state[274 + band(rshift(left, 16), 255)]
    f = bxor(f, state[530 + band(rshift(left, 8), 255)]) + state[786 + band(left, 255)]
    left, right = bxor(right, f), left
  end
  return bxor(right, state[17]), bxor(left, state[16])
end

local function expand_key(state, key, salt)
  key = repeated(key, 72)
  for i = 0, 17 do state[i] = bxor(state[i], word_at(key, 4 * i)) end
  local left, right = 0, 0
  for i = 0, 1040, 2 do
    if salt then left, right = bxor(left, word_at(salt, i % 4 * 4)), bxor(right, word_at(salt, i % 4 * 4 + 4)) end
    left, right = encipher(state, left, right)
    state[i], state[i + 1] = left, right
  end
end

local function bcrypt(password, cost, salt)
  local state, key = require("ffi").new("int32_t[1042]"), password .. "\0"
  for i = 0, 1041 do state[i] = tobit(tonumber(PI:sub(8 * i + 1, 8 * i + 8), 16)) end
  expand_key(state, key, salt)
  for _ = 1, 2 ^ cost do
    expand_key(state, key)
    expand_key(state, salt)
  end
  local digest = ""
  for block in ("OrpheanBeholderScryDoubt"):gmatch("........") do
    local left, right = word_at(block, 0), word_at(block, 4)
    for _ = 1, 64 do left, right = encipher(state, left, right) end
    digest = digest .. bytes_of(left) .. bytes_of(right)
  end
  return digest:sub(1, 23)
end

-- Whether a hash is of this password. Lua compares strings by their address, so the time does not tell where they differ.
local function verify(password, hash)
  if hash:sub(1, 5) == "{SHA}" then return sha1(password) == decode(hash:sub(6), BASE64) end
  local scheme, setting, rest = hash:match("^(%$%w+%$)([^$]*)%$(.+)$")
  if scheme == "$apr1$" or scheme == "$1$" then return md5_crypt(password, scheme, setting) == rest end
  return bcrypt(password, tonumber(setting), decode(rest:sub(1, 22), BCRYPT64)) == decode(rest:sub(23), BCRYPT64)
end
