import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Variables } from '#src/object-store/s3/aws-profile.js'
import { Proxies } from '#src/object-store/s3/proxies.js'
import { mockNames } from './support.js'

const BOTH = { HTTPS_PROXY: 'secure.test:1', HTTP_PROXY: 'plain.test:2' }

/** Choosing opens no connection. */
async function chosen(url: string, variables: Variables, mode?: 'off' | 'always'): Promise<string> {
  return (await new Proxies(variables, mode).choose(new URL(url)))?.url.origin ?? 'direct'
}

test('each scheme has its variable, and the lower case wins', async context => {
  mockNames(context)
  assert.equal(await chosen('https://s3.test', BOTH), 'http://secure.test:1')
  assert.equal(await chosen('http://s3.test', { ...BOTH, http_proxy: '' }), 'http://plain.test:2')
  assert.equal(await chosen('https://s3.test', { ...BOTH, https_proxy: ' HTTPS://[::1]:3/\n' }), 'https://[::1]:3')
  assert.equal(await chosen('http://s3.test', { HTTPS_PROXY: 'secure.test' }), 'direct')
  assert.equal(await chosen('https://s3.test', BOTH, 'off'), 'direct')
})

test('NO_PROXY has names, domains, addresses, ranges and ports', async context => {
  mockNames(context)
  const cases = [
    ['a.s3.test', ['*', 'a.s3.test', 'S3.test', '.s3.test', '*.s3.test', 's3.test.:443', 'https://a.s3.test/'], true],
    ['a.s3.test', ['', '3.test', 'a.s3', 's3.test:80', '.', '<local>', '0.0.0.0/0', '1.2.3.4/99', '::/x'], false],
    ['192.0.2.7:9', ['192.0.2.7', '192.0.2.7:9', '192.0.2.0/24', '192.0.*'], true],
    ['192.0.2.7:9', ['2.7', '192.0.2.8/29', '192.0.2.7:443'], false],
    ['[2001:db8::1]', ['2001:db8:0::1', '[2001:db8::1]:443', '2001:db8::/32'], true],
  ] as const
  for (const [host, entries, isDirect] of cases) {
    for (const entry of entries) {
      for (const list of [{ NO_PROXY: `x, ${entry},`, no_proxy: 'y' }, { no_proxy: `x ${entry}` }]) {
        assert.equal((await chosen(`https://${host}`, { ...BOTH, ...list })) === 'direct', isDirect, entry)
      }
    }
  }
})

test('the local network is reached directly unless proxy=always, and loopback in any case', async context => {
  mockNames(context, { 'inside.test': '10.1.2.3', 'outside.test': '192.0.2.7' })
  for (const host of ['minio', 'minio.a.svc', 'minio.a.svc.cluster.local.', '172.20.0.2', '[fd12::1]', 'inside.test']) {
    assert.equal(await chosen(`http://${host}`, BOTH), 'direct', host)
    assert.equal(await chosen(`http://${host}`, BOTH, 'always'), 'http://plain.test:2', host)
  }
  for (const host of ['localhost', 'records.localhost', '127.0.0.2', '[::1]']) {
    assert.equal(await chosen(`http://${host}`, BOTH, 'always'), 'direct', host)
  }
  assert.equal(await chosen('http://outside.test', BOTH), 'http://plain.test:2')
})

test('an invalid proxy is refused without its password, and only if it is needed', async context => {
  mockNames(context)
  for (const HTTP_PROXY of ['socks5://me:hunter2@proxy.test', 'me:hunter2', 'http://']) {
    await assert.rejects(chosen('http://s3.test', { HTTP_PROXY }), { message: /^HTTP_PROXY must be(?!.*hunter2)/ })
    assert.equal(await chosen('http://minio', { HTTP_PROXY }), 'direct')
  }
})
