/** A seed file of the first release with schemas in seeds. Never change it to make a test pass. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { test } from 'node:test'

const FOLDER = 'test/releases/seed-with-schemas'
const START = [
  'dist/bundle/main.js',
  'start',
  ...'--ephemeral --host 127.0.0.1 --port 0 --http 0 --controls'.split(' '),
]

test('release with schemas: a seed file', async t => {
  const node = spawn(process.execPath, [...START, '--registry', '0', '--seed', `${FOLDER}/seed.yaml`])
  t.after(() => node.kill())
  let url: string | undefined
  for await (const line of createInterface(node.stdout)) {
    url = JSON.parse(line).httpUrl
    if (url !== undefined) break
  }
  const post = async (control: string, body: object = {}): Promise<string> =>
    (await fetch(`${url}/test/${control}`, { method: 'POST', body: JSON.stringify(body) })).text()
  const stored = async (topic: string): Promise<string[]> =>
    JSON.parse(await post('records', { topic, format: 'bytes' })).map((record: Record<string, string | null>) =>
      [record.keyBase64, record.valueBase64].map(bytes => Buffer.from(bytes ?? '', 'base64').toString('hex')).join(' '),
    )
  for (const control of ['stop', 'start', 'stop', 'reset']) assert.equal(await post(control), '{}\n')
  assert.deepEqual(await stored('payments'), [
    '0000000001808601 000000000282808080808080200404e29ac50206455552',
    '0000000000000007 00000000010202649ac502',
  ])
  assert.deepEqual(await stored('orders'), [' 0000000004000a0308e209'])
  assert.deepEqual(await stored('raw'), [' 0801'])
  assert.equal(
    await post('records', { topic: 'payments', keyFormat: 'long', filter: 'value.amount > 10' }),
    '[{"key":25200129,"value":{"id":9007199254740993,"amount":12.50,"day":"2026-12-26","currency":"EUR"}}]\n',
  )
  assert.equal(await post('stop'), '{}\n')
  node.kill()
  assert.deepEqual(await once(node, 'exit'), [0, null])
})

test('release with schemas: a node without a registry refuses the seed file', async () => {
  const node = spawn(process.execPath, [...START, '--seed', `${FOLDER}/seed.yaml`])
  const [errors, [status]] = await Promise.all([text(node.stderr), once(node, 'exit')])
  assert.match(errors, /seed.yaml:1:1: schemas: .*--registry/)
  assert.equal(status, 1)
})
