import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { check, type SuiteContext } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { fieldsAt, startMockCollector } from '../../src/services/metrics/mock-collector.js'
import { codeBlocks } from '../../support/markdown.js'
import { atEnd } from '../../support/system/at-end.js'
import type { MonitoredNode } from './nodes.js'

/** The examples of the manual in one language. */
export function examples(language: string): string[] {
  const blocks = codeBlocks(readFileSync('docs/operate/monitoring.md', 'utf8'))
  // test/src/services/http/health.test.ts checks the JSON, and the suite `telemetry` runs the text.
  assert.deepEqual(
    blocks.map(block => block.language).filter(name => name !== 'sh'),
    ['json', 'yaml', 'yaml', 'text'],
    'test the new example',
  )
  return blocks.filter(block => block.language === language).map(block => block.code)
}

export async function manualChecks(context: SuiteContext, node: MonitoredNode): Promise<void> {
  for (const [i, script] of examples('sh').entries()) {
    await check(context, `shell example ${i + 1} of the manual works`, () => runScript(script))
  }
  await check(context, 'the probes of the manual succeed', async () => {
    const paths = examples('yaml')[0]!.match(/(?<=path: )\/\w+/g)!
    assert.deepEqual(await Promise.all(paths.map(async path => (await fetch(node.httpUrl + path)).status)), [200, 200])
  })
}

/** Runs a script with free ports. Its node must stop cleanly. */
async function runScript(script: string): Promise<void> {
  const collector = await startMockCollector()
  const start = `ottla start --ephemeral --host 127.0.0.1 --port ${await freePort()}`
  const adapted = script
    .replaceAll('9404', String(await freePort()))
    .replace('http://localhost:4318', collector.url)
    .replace('ottla start', start)
  const exported = adapted.includes(collector.url) ? collector.next().catch(() => null) : undefined
  const lines = [
    'ottla() { exec "$NODE" dist/bundle/main.js "$@"; }',
    `trap 'kill $(jobs -p) || true' EXIT`,
    adapted,
    'echo "node $!"',
    'wait $!',
  ]
  const onLine = async (line: string): Promise<void> => {
    if (!/^node \d+$/.test(line)) return
    await exported
    await runOrThrow('bash', ['-c', `kill ${line.slice('node '.length)} || true`])
  }
  using _collector = atEnd(() => collector.close())
  await runOrThrow('bash', ['-eo', 'pipefail', '-c', lines.join('\n')], {
    env: { NODE: process.execPath, no_proxy: '*' },
    onLine,
  })
  const request = await exported
  assert.notEqual(request, null, 'the collector got nothing')
  if (request) assert.ok(fieldsAt(request[1], 1, 2, 2, 1).map(String).includes('ottla_ready'))
}
