import assert from 'node:assert/strict'
import { resolve } from 'node:path'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { parseStoreUrl, StoreUrlError } from '#src/config/tiering/store-url.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

test('a folder is a path or a file URL', () => {
  for (const path of ['store', '/a b/c', 'C:\\store', 'C:/store', './s3:x', 'C://store', './~', 's3/x', '~store']) {
    assert.deepEqual(parseStoreUrl(path), { kind: 'folder', path, prefix: '' })
  }
  const path = resolve('a b#')
  assert.deepEqual(parseStoreUrl(pathToFileURL(path).href), { kind: 'folder', path, prefix: '' })
})

test('the prefix of a bucket ends with a slash, and parameters need no encoding', () => {
  const parameters =
    'endpoint=http://[::1]:9/s3&region=auto&profile=p&path-style=false&part-size=5242880&credentials=instance'
  assert.deepEqual(
    parseStoreUrl(`s3://records/a%20b/c?${parameters}&sse=aws:kms:dsse&sse-kms-key-id=alias/a&proxy=off`),
    {
      kind: 'bucket',
      bucket: 'records',
      prefix: 'a b/c/',
      endpoint: 'http://[::1]:9/s3',
      region: 'auto',
      profile: 'p',
      isPathStyle: false,
      partBytes: 5_242_880,
      credentials: 'instance',
      encryption: 'aws:kms:dsse',
      kmsKeyId: 'alias/a',
      proxy: 'off',
    },
  )
  const prefixes = ['s3://b', 's3://b/', 'S3://b/p/', 's3://b?region=r'].map(url => parseStoreUrl(url).prefix)
  assert.deepEqual(prefixes, ['', '', 'p/', ''])
})

test('an invalid URL is explained without its secrets', () => {
  const cases = [
    [' ', /is empty/],
    ['s3:/records', /two slashes/],
    ['"s3://b?region=r&profile=p"', /begins with a quote/],
    ["'/mnt/a b'", /begins with a quote/],
    ['~/store', /write the whole path/],
    ['s3//records', /mistyped URL/],
    ['=s3://id:hunter2@records', /mistyped URL/],
    ['s3:///prefix', /name of the bucket/],
    ['s3://id:hunter2@records', /set AWS_ACCESS_KEY_ID/],
    ['s3://id:hun/ter2@records', /set AWS_ACCESS_KEY_ID/],
    ['s3://localhost:9000/records', /\?endpoint=/],
    ['s3://b?secret_key=hunter2', /must not have secrets/],
    ['s3://b?endpoint=https://id:hunter2@host', /must not have a user or a password/],
    ['s3://b?endpoint=localhost:9000', /must be http:\/\/HOST:PORT/],
    ['s3://b?endpont=x', /endpont is not known; there are endpoint, /],
    ['s3://b?hunter2', /not NAME=VALUE/],
    ['s3://b?region=a&region=b', /given twice/],
    ['s3://b?path-style=yes', /true or false/],
    ['s3://b?part-size=5MiB', /number of bytes from 5242880/],
    ['s3://b?sse=true', /must be AES256 or aws:kms/],
    ['s3://b?sse=AES256&sse-kms-key-id=a', /needs sse=aws:kms/],
    ['s3://b?sse-kms-key-id=a%0Ab', /id, alias or ARN/],
    ['s3://b?kms-key=a', /not known.*sse-kms-key-id/],
    ['s3://b?sse-c-key=hunter2', /must not have secrets/],
    ['s3://b?proxy=http://me:hunter2@host', /off or always/],
    ['s3://b/a/../c', /prefix must not/],
    ['s3://b//a', /prefix must not/],
    ['s3://b/100%', /write % as %25/],
    ['https://id:hunter2@host/b', /https:\/\/ is not supported.*\?endpoint=/],
    ['file:///a?b', /no parameters/],
  ] as const
  for (const [url, message] of cases) {
    const isExpected = (error: Error): boolean => message.test(error.message) && !/hunter2/.test(error.message)
    assert.throws(() => parseStoreUrl(url), isExpected, url)
  }
})

test('random text is a location or a StoreUrlError', () => {
  const random = new SeededRandom(testSeed())
  const pieces = [
    '/',
    '..',
    '?',
    '&',
    '=',
    '%',
    '%2F',
    '%00',
    '@',
    ':',
    '#',
    'b',
    'é',
    '\n',
    '[',
    'endpoint=http://',
    'region=',
  ]
  for (let round = 0; round < 3000; round++) {
    const rest = Array.from({ length: random.below(7) }, () => random.pick(pieces)).join('')
    const url = random.pick(['s3://b/', 's3://b?', 's3:', 'file://', '']) + rest
    try {
      assert.doesNotMatch(`/${parseStoreUrl(url).prefix}`, /\/\.{0,2}\//)
    } catch (error) {
      assert.ok(error instanceof StoreUrlError, `seed ${random.seed}: ${url}: ${error}`)
    }
  }
})
