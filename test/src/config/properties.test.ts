import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeProperties, parseProperties, renderProperties } from '#src/config/properties.js'

function read(text: string): Readonly<Record<string, string>> {
  const file = parseProperties(text, 'server.properties')
  assert.ok(file.ok, file.ok ? '' : file.problems.join('\n'))
  return Object.fromEntries(file.properties)
}

test('names and values are separated by =, : or white space', () => {
  const text = 'a=1\nb:2\nc 3\n  d = 4 \ne : = 5\n\tf\ng='
  assert.deepEqual(read(text), { a: '1', b: '2', c: '3', d: '4 ', e: '= 5', f: '', g: '' })
})

test('a path of Windows with single backslashes is read as in Java, and the warning says how to write it', () => {
  const messagesOf = (value: string) => {
    const file = parseProperties(`log.dirs=${value}`, 'a')
    return file.ok ? file.warnings : file.problems
  }
  const advice = 'write a path with / or with \\\\'
  assert.deepEqual(read('log.dirs=C:\\kafka\\data'), { 'log.dirs': 'C:kafkadata' })
  for (const value of ['C:\\kafka\\data', 'C:/one, D:\\two', '.\\data', '\\\\server\\share']) {
    assert.deepEqual(messagesOf(value), [`a:1: log.dirs loses its backslashes, as in Kafka; ${advice}`])
  }
  assert.ok(messagesOf('C:\\users\\me')[0]!.endsWith(advice))
  for (const value of ['C:/data', 'C:\\\\data', 'C\\:\\\\data', '\\\\\\\\server\\\\share']) {
    assert.deepEqual(messagesOf(value), [])
  }
})

test('lines that start with # or ! are comments', () => {
  assert.deepEqual(read('# a=1\n  ! b=2\nc=3 # not a comment\n\n'), { c: '3 # not a comment' })
})

test('a backslash at the end of a line joins it with the next one, without leading white space', () => {
  const text = 'listeners=PLAINTEXT://:9092,\\\n    CONTROLLER://:9093\npath=C:\\\\\nnext=1'
  assert.deepEqual(read(text), { listeners: 'PLAINTEXT://:9092,CONTROLLER://:9093', path: 'C:\\', next: '1' })
})

test('escape sequences are replaced by their characters', () => {
  assert.deepEqual(read('a\\=b\\ c=\\t\\n\\u00e4\\x'), { 'a=b c': '\t\n\u00e4x' })
})

test('a file is UTF-8, or has other bytes only in its comments', () => {
  const decode = (text: string, encoding: BufferEncoding) => read(decodeProperties(Buffer.from(text, encoding)))
  assert.deepEqual(decode('\ufefflog.dirs=/données', 'utf8'), { 'log.dirs': '/données' })
  assert.deepEqual(decode('# für\nlog.dirs=/donn\\u00e9es', 'latin1'), { 'log.dirs': '/données' })
})

test('a value that depends on the encoding of the file is refused with its line', () => {
  const files = {
    'Latin-1': Buffer.from('a=1\nb=é', 'latin1'),
    'a continued line that looks like a comment': Buffer.from('a=1\nb=\\\n#é', 'latin1'),
    'UTF-16 without a byte-order mark': Buffer.from('#\nb=1', 'utf16le'),
  }
  for (const [name, bytes] of Object.entries(files)) {
    assert.throws(() => decodeProperties(bytes), /line 2 could be misread, so save it as UTF-8, or .* \\u00e9$/, name)
  }
  const mixed = Buffer.concat([Buffer.from('# für\n', 'latin1'), Buffer.from('b=é')])
  assert.throws(() => decodeProperties(mixed), /not UTF-8 text at line 1, .* but line 2 is, .* Check which folder/)
})

test('all kinds of line ends are accepted', () => {
  assert.deepEqual(read('a=1\r\nb=2\rc=3'), { a: '1', b: '2', c: '3' })
})

test('later lines win, and the line of each name is reported', () => {
  const file = parseProperties('\na=1\nb=\\\n2\na=3\n', 'server.properties')
  assert.ok(file.ok)
  assert.deepEqual(
    [...file.properties],
    [
      ['a', '3'],
      ['b', '2'],
    ],
  )
  assert.deepEqual(
    [...file.lines],
    [
      ['a', 5],
      ['b', 3],
    ],
  )
})

test('errors contain file and line', () => {
  const file = parseProperties('a=1\nb=\\u12g4\n=3\n', 'server.properties')
  assert.deepEqual(file, {
    ok: false,
    problems: [
      'server.properties:2: b=\\u12g4: four hexadecimal digits must follow \\u',
      'server.properties:3: =3: the name before = is missing; write name=value',
    ],
  })
})

test('written properties are read back unchanged', () => {
  const properties = new Map([
    ['version', '1'],
    ['a b', '  leading'],
    ['#x', 'C:\\data=!'],
    ['\u00e4', 'tab\tline\nend\r'],
  ])
  const text = renderProperties(properties, ['', 'a comment'])
  assert.ok(text.startsWith('#\n#a comment\nversion=1\n'))
  assert.deepEqual(read(text), Object.fromEntries(properties))
})

test('random text is parsed or refused, and parsed properties can be written', () => {
  const pieces = ['a', 'b', '=', ':', ' ', '\t', '\\', '\n', '\r', '#', '!', 'u0041', '\f', '\\u00e4', '\\\n']
  let seed = 20_240_607
  const next = (limit: number): number => {
    seed = (Math.imul(seed, 1_103_515_245) + 12_345) >>> 0
    return (seed >>> 8) % limit
  }
  for (let round = 0; round < 5000; round++) {
    const text = Array.from({ length: next(14) }, () => pieces[next(pieces.length)]).join('')
    const file = parseProperties(text, 'f')
    if (!file.ok) continue
    const back = parseProperties(renderProperties(file.properties, []), 'g')
    assert.ok(back.ok, `seed 20240607 round ${round}: ${JSON.stringify(text)}`)
    assert.deepEqual(
      [...back.properties],
      [...file.properties],
      `seed 20240607 round ${round}: ${JSON.stringify(text)}`,
    )
  }
})

test('a repeated name overrides the earlier one, with a warning', () => {
  const read = parseProperties('a=1\nb=2\na=3\n', 'x.properties')
  assert.ok(read.ok)
  assert.equal(read.properties.get('a'), '3')
  assert.deepEqual(read.warnings, ['x.properties:3: a overrides its value in line 1'])
})

test('a value keeps its quotes as in Java, with a warning', () => {
  const file = parseProperties('log.dirs="/data"\na=x="y"', 'f')
  assert.ok(file.ok)
  assert.equal(file.properties.get('log.dirs'), '"/data"')
  assert.deepEqual(file.warnings, ['f:1: the quotes are part of the value of log.dirs, as in Kafka'])
})
