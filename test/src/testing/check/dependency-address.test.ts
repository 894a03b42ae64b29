import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Place } from '#src/base/place.js'
import { parseDependency } from '#src/testing/check/dependency-address.js'

const RELAY = { host: 'relay', port: 1 }
const parse = (name: string, variables: Record<string, string>) =>
  parseDependency(name, variables, new Place(['check']))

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
    ['HTTPS://api.test', 'api.test', 443, 'HTTPS://relay:1'],
    ['redis://:secret@cache\r', 'cache', 6379, 'redis://:secret@relay:1'],
  ] as const) {
    const { address, redirect } = parse('URL', { URL: value })
    assert.deepEqual({ address, ...redirect(RELAY) }, { address: { host, port }, URL: redirected })
  }
})

test('host and port can have a variable each', () => {
  const { address, redirect } = parse('PGHOST:PGPORT', { PGHOST: 'db', PGPORT: '5432' })
  assert.deepEqual(address, { host: 'db', port: 5432 })
  assert.deepEqual(redirect(RELAY), { PGHOST: 'relay', PGPORT: '1' })
})

test('a value without exactly one address is refused, and never quoted', () => {
  const isDiscreet = (error: Error) => error instanceof TypeError && !error.message.includes('secret')
  const values = ['', 'secret', 'mongodb+srv://a:secret@db', 'postgres://a:secret@one:1,two:2/x', 'postgres:///secret']
  for (const URL of [...values, 'other://a:secret@db', 'secret:70000'])
    assert.throws(() => parse('URL', { URL }), isDiscreet, URL)
  assert.throws(() => parse('postgres://a:secret@db', {}), isDiscreet)
})
