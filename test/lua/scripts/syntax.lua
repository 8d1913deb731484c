return 1, 2.5, .5, 3., 0xff, 1e2, 1E-2, 0x10p0
--> 1, 2.5, 0.5, 3, 255, 100, 0.01, 16

return 'a', "b", 'it"s', "it's", '\065\10\z\\\'\"', "a\
b"
--> "a", "b", "it\034s", "it's", "A\010z\092'\034", "a\010b"

return [[long]], [==[x]]y]==], [[
first newline is dropped]], #[[
--> no Lua: script:2: unfinished long string near '<eof>'

x]]
--> no Lua: script:1: '=' expected near ']'

return '\0\1\255', #'\0\0', '\9'
--> "\000\001\255", 2, "\009"

return 1 --[[ comment ]] + --[==[ ]] ]==] 1 -- rest
--> 2

return ...
--> "one", "two"

return (...)
--> "one"

return select('#', ...)
--> 2

return nil, true, false
--> nil, true, false

return 2 + 3 * 4 ^ 2 / 2 - 1, (2 + 3) * 4, -2 ^ 2, 2 ^ 3 ^ 2, 7 % 3, -7 % 3, 7 % -3, 5.5 % 2
--> 25, 20, -4, 512, 1, 2, -2, 1.5

return 1 .. 2, 'a' .. 'b' .. 3, 1 .. '', -1 .. 'x'
--> "12", "ab3", "1", "-1x"

return not nil, not 0, not not 1, not 1 == 2, not (1 == 2)
--> true, false, true, false, true

return 1 < 2, 'a' < 'b', 'a' < 'B', 'a' <= 'a', 'abc' < 'abd', '' < 'a', 'a\0b' < 'a\0c', 'a' < 'a\0'
--> true, true, false, true, true, true, true, true

return 1 == 1.0, '1' == 1, 'a' == 'a', {} == {}, nil == false, 0 == -0
--> true, false, true, false, false, true

return 1 ~= 2, 'a' ~= 'a', 1 > 2, 2 >= 2, 3 <= 2
--> true, false, false, true, false

return nil and 1, false and 1, 0 and 1, '' and 1, nil or 1, false or nil, 1 or 2, 1 and 2 and 3, nil or false or 3
--> nil, false, 1, 1, 1, nil, 1, 3, 3

return 1 and nil or 3, false == nil or 5, (nil and 1) == nil, 1 or error('never')
--> 3, 5, true, 1

return '10' + 5, '0x10' * 2, ' 5 ' - 1, '3' / '2', '2' ^ '3', -'2', '7' % '4'
--> 15, 32, 4, 1.5, 8, -2, 3

return 1 / 0, -1 / 0, 2 ^ 1024, 1e308 * 10
--> inf, -inf, inf, inf

return 5 // 2
--> no Lua: script:1: unexpected symbol near '/'

return 1 & 2
--> no Lua: script:1: '<eof>' expected near '&'

local a, b, c = 1, 2 return a, b, c
--> 1, 2, nil

local a, b = 1, 2, 3 return a, b
--> 1, 2

local a = 1 local a = a + 1 return a
--> 2

local a = 1 do local a = 2 end return a
--> 1

local a <const> = 1
--> no Lua: script:1: unexpected symbol near '<'

local function f() return 1, 2, 3 end return f(), f()
--> 1, 1, 2, 3

local function f() return 1, 2, 3 end return (f())
--> 1

local function f() return 1, 2, 3 end return {f(), f()}
--> {[1]=1,[2]=1,[3]=2,[4]=3}

local function f() return 1, 2, 3 end local a, b, c, d = 0, f() return a, b, c, d
--> 0, 1, 2, 3

local function f() return 1, 2, 3 end local a, b = f(), 10 return a, b
--> 1, 10

local function f() end return f()
--> 

local function f() end return (f())
--> nil

local function f() end return f(), f()
--> nil

local function f() end return {f(), f()}, #{f(), nil}
--> {}, 0

local function f(...) return ... end return f(), f(1), f(1, 2), f(nil, nil)
--> nil, 1, 1, nil, nil

local function f(a, ...) local x, y = ... return a, x, y, select('#', ...) end return f(1, 2, 3, 4)
--> 1, 2, 3, 3

local function f(...) return {...}, {..., 9}, {9, ...} end return f(1, 2)
--> {[1]=1,[2]=2}, {[1]=1,[2]=9}, {[1]=9,[2]=1,[3]=2}

local function f(...) return arg.n, arg[1], arg[2] end return f('a', 'b')
--> 2, "a", "b"

local function f(...) local x = ... return arg end return f('a', 'b')
--> nil

local function f(a, b) return arg end return f(1, 2)
--> error "script:1: Script attempted to access nonexistent global variable 'arg'"

local t = {f = function(self, x) return self.v + x end, v = 10} return t:f(5), t.f(t, 6)
--> 15, 16

local t = {} function t.a() return 1 end function t:b() return self == t end return t.a(), t:b()
--> 1, true

local t = {a = {b = {}}} function t.a.b.c(x) return x end function t.a.b:d(x) return x, self == t.a.b end return t.a.b.c(1), t.a.b:d(2)
--> 1, 2, true

return ('x'):rep(3), ("%d"):format(5), #('abc'):upper()
--> "xxx", "5", 3

return type {}, type '', type [[x]], #{1, 2, 3}
--> "table", "string", "string", 3

local f = function() return function() return 5 end end return f()()
--> 5

local t = {1, 2, 3; 4, x = 5, ['y z'] = 6, [10] = 7, [2 + 1] = 'no'} return t
--> {[1]=1,[2]=2,[3]=3,[4]=4,["x"]=5,[10]=7,["y z"]=6}

local t = {n = 1, 'a', [1] = 'b', 'c'} return t[1], t[2], t.n
--> "a", "c", 1

local t = {[1] = 'a'} return t, #t
--> {[1]="a"}, 1

local t = {nil, nil, 3} return #t, t[3]
--> 3, 3

local t = {1, nil} return #t
--> 1

local i, t = 1, {} i, t[i] = i + 1, 20 return i, t[1], t[2]
--> 2, 20, nil

local a, b = 1, 2 a, b = b, a return a, b
--> 2, 1

local t = {1, 2} t[1], t[2] = t[2], t[1] return t[1], t[2]
--> 2, 1

local a, b, c = 0 a, b, c = (function() return 1, 2, 3, 4 end)() return a, b, c
--> 1, 2, 3

local a = {} local b = a a.x, a = 1, {} return b.x, a.x
--> 1, nil

local order = {} local function k(v) order[#order + 1] = v return v end local t = {} t[k(1)], t[k(2)] = k(3), k(4) return order, t
--> {[1]=1,[2]=2,[3]=3,[4]=4}, {[1]=3,[2]=4}

local order = {} local function k(v) order[#order + 1] = v return v end local t = {[k(1)] = k(2), k(3), [k(4)] = k(5), k(6)} return order
--> {[1]=1,[2]=2,[3]=3,[4]=4,[5]=5,[6]=6}

local s = 0 for i = 1, 10 do s = s + i end return s
--> 55

local s = 0 for i = 10, 1, -3 do s = s + i end return s
--> 22

local s = '' for i = 1, 2, 0.25 do s = s .. i .. ' ' end return s
--> "1 1.25 1.5 1.75 2 "

local s = '' for i = 1, 0 do s = s .. i end for i = 1, 3, 0 do s = s .. 'x' end return s
--> ""

local s = '' for i = 0.1, 1, 0.1 do s = s .. i .. ' ' end return s
--> "0.1 0.2 0.3 0.4 0.5 0.6 0.7 0.8 0.9 1 "

local s = 0 for i = 1, 3 do i = i * 2 s = s + i end return s
--> 12

local s = 0 for i = '1', '3' do s = s + i end return s
--> 6

local n = 0 for i = 1, 1/0 do n = n + 1 if n == 5 then break end end return n
--> 5

for i = 1, 3 do if i == 2 then return i end end
--> 2

local t = {} for i = 1, 3 do t[i] = function() i = i + 1 return i end end return t[1](), t[1](), t[2](), t[3]()
--> 2, 3, 3, 4

local t = {} for i = 1, 3 do local j = i t[i] = function() j = j + 1 return j end end return t[1](), t[1](), t[2]()
--> 2, 3, 3

local i = 0 while i < 5 do i = i + 1 if i == 3 then break end end return i
--> 3

local i = 0 repeat local j = i i = i + 1 until j >= 3 return i
--> 4

local t = {} local i = 0 repeat local j = i t[#t + 1] = function() return j end i = i + 1 until j == 2 return t[1](), t[2](), t[3]()
--> 0, 1, 2

local x = 5 if x < 3 then return 'a' elseif x < 6 then return 'b' else return 'c' end
--> "b"

local x if x then return 1 elseif not x then return 2 end
--> 2

do return 1 end
--> 1

local function f(n) if n == 0 then return 'done' end return f(n - 1) end return f(100000)
--> "done"

local even, odd function even(n) if n == 0 then return true end return odd(n - 1) end
--> 

local odd local function even(n) if n == 0 then return true end return odd(n - 1) end function odd(n) if n == 0 then return false end return even(n - 1) end return even(50001), odd(50001)
--> false, true

local t = {f = function(self, n) if n == 0 then return 1, 2, 3 end return self:f(n - 1) end} return t:f(30000)
--> 1, 2, 3

local function f(n) if n == 0 then return 1, 2, 3 end return f(n - 1) end local a, b = f(20000) f(20000) return a, b, (f(20000)), #{f(20000)}
--> 1, 2, 1, 3

local function f(n) if n == 0 then return 0 end return 1 + f(n - 1) end return f(150)
--> 150

local a = 1 local function f() a = 2 return 10 end return a + f(), a
--> 12, 2

local t = {x = 1} local u = t local function f() t = {x = 5} return 'x' end return t[f()]
--> 5

for k, v in next, {5, 6} do return k, v end
--> 1, 5

for k, v in pairs({x = 1}) do return k, v end
--> "x", 1

local s = '' for k in pairs({10, 20, 30}) do s = s .. k end return s
--> "123"

local s = '' for i, v in ipairs({10, 20, nil, 30}) do s = s .. i .. v .. ' ' end return s
--> "110 220 "

local s = '' for i, v, z in ipairs({10, 20}) do s = s .. tostring(z) end for k, v, y, z in pairs({1}) do s = s .. tostring(z) end return s
--> "nilnilnil"

local function it(s, i) if i < s then return i + 1, i * i end end local o = {} for i, q, r in it, 4, 0 do o[i] = q end return o
--> {[1]=0,[2]=1,[3]=4,[4]=9}

local t = setmetatable({}, {__call = function(self, s, i) i = (i or 0) + 1 if i < 4 then return i end end}) local n = 0 for i in t do n = n + i end return n
--> 6

local t = {a = 1, b = 2, c = 3} for k in pairs(t) do t[k] = nil end return next(t)
--> nil

local t = {a = 1, b = 2, c = 3} for k, v in pairs(t) do t[k] = v * 2 end return t
--> {["a"]=2,["c"]=6,["b"]=4}

local t = {1, 2, 3} for k, v in pairs(t) do k = k + 100 v = 0 end return t
--> {[1]=1,[2]=2,[3]=3}

return return
--> no Lua: script:1: unexpected symbol near 'return'

return 1,
--> no Lua: script:1: unexpected symbol near '<eof>'

return = 1
--> no Lua: script:1: unexpected symbol near '='

x = = 1
--> no Lua: script:1: unexpected symbol near '='

if x then
--> no Lua: script:1: 'end' expected near '<eof>'

if x else
--> no Lua: script:1: 'then' expected near 'else'

for i do
--> no Lua: script:1: '=' or 'in' expected near 'do'

for i = 1 do
--> no Lua: script:1: ',' expected near 'do'

for i in do end
--> no Lua: script:1: unexpected symbol near 'do'

for 1 = 2, 3 do end
--> no Lua: script:1: '<name>' expected near '1'

while true end
--> no Lua: script:1: 'do' expected near 'end'

repeat until
--> no Lua: script:1: unexpected symbol near '<eof>'

function f( end
--> no Lua: script:1: <name> or '...' expected near 'end'

function f(a,) end
--> no Lua: script:1: <name> or '...' expected near ')'

function f(..., a) end
--> no Lua: script:1: ')' expected near ','

function 1() end
--> no Lua: script:1: '<name>' expected near '1'

local 1
--> no Lua: script:1: '<name>' expected near '1'

local x =
--> no Lua: script:1: unexpected symbol near '<eof>'

local function
--> no Lua: script:1: '<name>' expected near '<eof>'

x
--> no Lua: script:1: '=' expected near '<eof>'

x.y
--> no Lua: script:1: '=' expected near '<eof>'

x:y
--> no Lua: script:1: function arguments expected near '<eof>'

f() = 1
--> no Lua: script:1: unexpected symbol near '='

(x) = 1
--> no Lua: script:1: syntax error near '='

1 = 2
--> no Lua: script:1: unexpected symbol near '1'

a, b
--> no Lua: script:1: '=' expected near '<eof>'

a.b, f() = 1, 2
--> no Lua: script:1: syntax error near '='

break
--> no Lua: script:1: no loop to break near '<eof>'

do break end
--> no Lua: script:1: no loop to break near 'end'

while true do local function f() break end end
--> no Lua: script:1: no loop to break near 'end'

return {1, 2
--> no Lua: script:1: '}' expected near '<eof>'

return (1
--> no Lua: script:1: ')' expected near '<eof>'

return f(1
--> no Lua: script:1: ')' expected near '<eof>'

return a[1
--> no Lua: script:1: ']' expected near '<eof>'

return "unfinished
--> no Lua: script:1: unfinished string near '<eof>'

return 'unfinished\
too
--> no Lua: script:2: unfinished string near '<eof>'

return [[unfinished
--> no Lua: script:1: unfinished long string near '<eof>'

--[[ unfinished
--> no Lua: script:1: unfinished long comment near '<eof>'

return [==[ a ]=]
--> no Lua: script:1: unfinished long string near '<eof>'

return [=a
--> no Lua: script:1: invalid long string delimiter near '[='

return "\300"
--> no Lua: script:1: escape sequence too large near '"'

return 3x
--> no Lua: script:1: malformed number near '3x'

return 3..2
--> no Lua: script:1: malformed number near '3..2'

return 0x
--> no Lua: script:1: malformed number near '0x'

return 1e
--> no Lua: script:1: malformed number near '1e'

return 08
--> 8

return 1.2.3
--> no Lua: script:1: malformed number near '1.2.3'

goto x
--> no Lua: script:1: '=' expected near 'x'

return !x
--> no Lua: script:1: unexpected symbol near '!'

return @
--> no Lua: script:1: unexpected symbol near '@'

return a ? b
--> no Lua: script:1: '<eof>' expected near '?'

return $
--> no Lua: script:1: unexpected symbol near '$'

return \
--> no Lua: script:1: unexpected symbol near '\'

return "a" "b"
--> no Lua: script:1: '<eof>' expected near '"b"'

return {} {}
--> no Lua: script:1: '<eof>' expected near '{'

return function end
--> no Lua: script:1: '(' expected near 'end'

return ... , function() return ... end
--> no Lua: script:1: cannot use '...' outside a vararg function near '...'

local t = {f = 1
}
return t.f
--> 1

local function f() return 1 end
local x = f
(f)()
--> no Lua: script:3: ambiguous syntax (function call x new statement) near '('

end
--> no Lua: script:1: '<eof>' expected near 'end'

end return
--> no Lua: script:1: '<eof>' expected near 'end'

return 1 end
--> no Lua: script:1: '<eof>' expected near 'end'

until x
--> no Lua: script:1: '<eof>' expected near 'until'

else
--> no Lua: script:1: '<eof>' expected near 'else'

then
--> no Lua: script:1: unexpected symbol near 'then'

return [[ a [[ b ]]
--> " a [[ b "

local a = {...} return a
--> {[1]="one",[2]="two"}

return 1;
--> 1

; return 1
--> no Lua: script:1: unexpected symbol near ';'

return 1;;
--> no Lua: script:1: '<eof>' expected near ';'

local x; local y = 1; return y;
--> 1

return 'é', #'é'
--> "\195\169", 2

return 0x7fffffff, 0xffffffff, 0xffffffffff, 123456789012345678901234567890
--> 2147483647, 4294967295, 1099511627775, 1.2345678901234568e+29

return 0.1 + 0.2, 1/3, 100 * 1.1, 1e15, 1e16, 123456.789e3
--> 0.30000000000000004, 0.33333333333333331, 110.00000000000001, 1000000000000000, 10000000000000000, 123456789

local function r(n)
  if n == 0 then return 0 end
  local a, b, c, d, e, f, g, h, j, k
  for i = 1, 1 do return 1 + r(n - 1) end
end
return r(1500)
--> 1500

local a = 1
local m = setmetatable({}, {__index = function() a = 10 return 1 end})
for i = 1, 1 do return a + m.x end
--> 11
