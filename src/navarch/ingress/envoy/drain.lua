-- Drains the Envoy of this pod through its admin socket, and ends the process when no client is left.
local ffi = require("ffi")
ffi.cdef([[
  struct unix_address { unsigned short family; char path[108]; };
  int socket(int, int, int);
  int connect(int, const struct unix_address *, unsigned);
  long read(int, void *, size_t);
  long write(int, const void *, size_t);
  int close(int);
  int usleep(unsigned);
  void _exit(int);
]])
local C, AF_UNIX, SOCK_STREAM = ffi.C, 1, 1

local function ask(admin_socket, request)
  local path = admin_socket:gsub("^@", "\0")
  local socket = C.socket(AF_UNIX, SOCK_STREAM, 0)
  assert(C.connect(socket, ffi.new("struct unix_address", AF_UNIX, path), 2 + #path) == 0, "no admin socket")
  request = request .. " HTTP/1.1\r\nhost: admin\r\nconnection: close\r\ncontent-length: 0\r\n\r\n"
  C.write(socket, request, #request)
  local answer, buffer = "", ffi.new("char[65536]")
  while true do
    local length = C.read(socket, buffer, ffi.sizeof(buffer))
    if length <= 0 then break end
    answer = answer .. ffi.string(buffer, length)
  end
  C.close(socket)
  assert(answer:find("^HTTP/1.1 200"), answer)
  return answer
end

local function has_clients(admin_socket, status_port)
  local stats = ask(admin_socket, "GET /stats?type=Gauges&filter=downstream_cx_active")
  for port in stats:gmatch("_(%d+)%.worker_%d+%.downstream_cx_active: [1-9]") do
    if tonumber(port) ~= status_port then return true end
  end
  return false
end

local function drain(admin_socket, status_port, delay)
  C.usleep(delay * 1e6)
  ask(admin_socket, "POST /healthcheck/fail") -- From now on, each answer asks its client to leave.
  while has_clients(admin_socket, status_port) do C.usleep(250000) end
  C._exit(0)
end
