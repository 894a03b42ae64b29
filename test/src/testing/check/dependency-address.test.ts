import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Place } from '#src/base/place.js'
import { parseDependency } from '#src/testing/check/dependency-address.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

const RELAY = { host: 'relay', port: 1 }
const parse = (name: string, variables: Record<string, string>) =>
  parseDependency(name, variables, new Place(['check'])).servers
const DB = { host: 'db', port: 5433 }

/** Returns each server of `URL`, with the value that points at the relay in its place. */
const serversOf = (URL: string, variables: Record<string, string> = {}) =>
  parse('URL', { ...variables, URL }).map(({ endpoint, redirect }) => [endpoint, redirect(RELAY).URL])

test('only the address in a value is replaced', () => {
  for (const [value, host, port, redirected] of [
    ['db:5433', 'db', 5433, 'relay:1'],
    ['[::1]:6379/2', '::1', 6379, 'relay:1/2'],
    ['postgres://db:p@ss:5@db/db?user=a@b', 'db', 5432, 'postgres://db:p@ss:5@relay:1/db?user=a@b'],
    ['postgresql+asyncpg://db/shop', 'db', 5432, 'postgresql+asyncpg://relay:1/shop'],
    ['jdbc:mysql://db/shop?ssl=true', 'db', 3306, 'jdbc:mysql://relay:1/shop?ssl=true'],
    ['jdbc:sqlserver://db:1434;password=a@b', 'db', 1434, 'jdbc:sqlserver://relay:1;password=a@b'],
    ['app:$&@tcp(db:3307)/shop', 'db', 3307, 'app:$&@tcp(relay:1)/shop'],
    ['user=a host=db port=5433', 'db', 5433, 'user=a host=relay port=1'],
    ['Host=db;Port=5433;Password=a', 'db', 5433, 'Host=relay;Port=1;Password=a'],
    ['User ID = a; Server = db; Port = 5433', 'db', 5433, 'User ID = a; Server = relay; Port = 1'],
    ['pgsql:host=db;port=5433', 'db', 5433, 'pgsql:host=relay;port=1'],
    ['r2dbc:pool:postgresql://db/shop', 'db', 5432, 'r2dbc:pool:postgresql://relay:1/shop'],
    ['http://api/find?host=a&port=2', 'api', 80, 'http://relay:1/find?host=a&port=2'],
    ['HTTPS://api.test', 'api.test', 443, 'HTTPS://relay:1'],
    ['redis://:secret@cache\r', 'cache', 6379, 'redis://:secret@relay:1'],
  ] as const) {
    assert.deepEqual(serversOf(value), [[{ host, port }, redirected]])
  }
})

test('host and port can have a variable each', () => {
  for (const [HOST, endpoint, redirected] of [
    ['db', DB, 'relay'],
    ['http://db', DB, 'http://relay'],
    ['::1', { host: '::1', port: 5433 }, 'relay'],
    ['/run/db', { path: '/run/db/.s.PGSQL.5433' }, 'relay'],
  ] as const) {
    const [server] = parse('HOST:PORT', { HOST, PORT: '5433' })
    assert.deepEqual([server!.endpoint, server!.redirect(RELAY)], [endpoint, { HOST: redirected, PORT: '1' }])
  }
})

test("libpq's forms of one address are understood", () => {
  for (const [value, redirected] of [
    ['postgresql://db/shop?port=5433', 'postgresql://relay:1/shop'],
    ['postgresql://other:2/shop?host=db&sslmode=disable&port=5433', 'postgresql://relay:1/shop?sslmode=disable'],
    ['postgresql://a@/shop?host=db&port=5433', 'postgresql://a@relay:1/shop'],
    ['postgresql://?%68ost=d%62&port=1&port=5433', 'postgresql://relay:1'],
    ['postgresql://a:b?c#d@d%62:5433', 'postgresql://a:b?c#d@relay:1'],
    ['postgresql://:5433?host=db', 'postgresql://relay:1'],
    ["host='db' port='5433'", 'host=relay port=1'],
    ["host = db\tport\n=\n5433 user='a'dbname=b", "host = relay\tport\n=\n1 user='a'dbname=b"],
    ["password='a\\' host=b port=2' port=5433 host=d\\b", "password='a\\' host=b port=2' port=1 host=relay"],
    ['host=other host=db port=5433 password=a;b', 'host=relay host=relay port=1 password=a;b'],
  ] as const) {
    assert.deepEqual(serversOf(value), [[DB, redirected]], value)
  }
})

test('hostaddr decides where libpq connects, and the host stays for TLS', () => {
  const endpoint = { host: '127.0.0.2', port: 5432 }
  assert.deepEqual(serversOf('host=db hostaddr=127.0.0.2'), [[endpoint, 'port=1 host=db hostaddr=127.0.0.1']])
  assert.deepEqual(serversOf('postgres://db?hostaddr=127.0.0.2'), [[endpoint, 'postgres://db:1?hostaddr=127.0.0.1']])
  assert.deepEqual(serversOf('dbname=a', { PGHOSTADDR: '127.0.0.2' }), [
    [endpoint, 'host=relay port=1 hostaddr=127.0.0.1 dbname=a'],
  ])
})

test("libpq's Unix sockets and lists of hosts are understood", () => {
  const socket = { path: '/run/db/.s.PGSQL.5432' }
  const local = { host: '::1', port: 5432 }
  for (const [value, endpoints] of [
    ['host=/run/db', [socket]],
    ['postgresql://%2Frun%2Fdb/shop', [socket]],
    ['postgresql:///shop?host=/run/db', [socket]],
    ['postgresql://db:5433,[::1]/shop', [DB, local]],
    ['host=db,::1 port=5433,', [DB, local]],
    ['host=db,db port=5433', [DB, DB]],
    ['dbname=shop port=1', [{ host: 'localhost', port: 1 }]],
  ] as const) {
    assert.deepEqual(
      serversOf(value).map(([endpoint]) => endpoint),
      endpoints,
      value,
    )
  }
})

test('what a string of libpq leaves out comes from its service, and then from the environment', t => {
  const folder = scratchFolder(t)
  writeFileSync(
    join(folder, '.pg_service.conf'),
    '[other]\nport=2\n\n[shop]\r\n# port=3\r\nhost=db\r\n[last]\nport=4\n',
  )
  const variables = { HOME: folder, PGHOST: 'other', PGPORT: '5433' }
  assert.deepEqual(serversOf('service=shop password=', variables), [[DB, 'host=relay port=1 service=shop password=']])
  assert.deepEqual(serversOf('postgres://db', variables), [[DB, 'postgres://relay:1']])
  assert.deepEqual(serversOf('postgres:///a', { ...variables, PGHOST: 'db' }), [[DB, 'postgres://relay:1/a']])
  assert.deepEqual(serversOf('jdbc:postgresql://db', variables)[0]![0], { host: 'db', port: 5432 })
})

test('a value without a usable address is refused, and never quoted', () => {
  const isDiscreet = (error: Error) => error instanceof TypeError && !error.message.includes('secret')
  const values = ['', 'secret', 'mongodb+srv://a:secret@db', 'mongodb://a:secret@one:1,two:2/x', 'redis:///secret']
  values.push('postgres://a:secret@db?port=x', "host=db password='a secret", 'token=secret', 'user=secret;host=db')
  for (const URL of [...values, 'other://a:secret@db', 'secret:70000'])
    assert.throws(() => parse('URL', { URL }), isDiscreet, URL)
  assert.throws(() => parse('postgres://a:secret@db', {}), isDiscreet)
})
