/** The command, its output and its parsers. */

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join, posix, resolve } from 'node:path'
import { after, test } from 'node:test'
import { reportJson, reportText } from '#src/cli/doctor/report.js'
import { parseAddress } from '#src/kafka-client/address.js'
import { addressText } from '#src/runtime/host-addresses.js'
import { type DoctorReport, FINDING_IDS } from '#src/tools/doctor/finding.js'
import { parseReply } from '#src/tools/doctor/probe.js'
import { listRunbooks } from '#src/tools/doctor/runbooks.js'
import { expectBetween } from '../../../harness/generated-text.js'
import { run } from '../../../harness/process.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { refusing } from './setups.js'

const page = readFileSync('docs/operate/doctor.md', 'utf8')
const blocks = (language: string) =>
  [...page.matchAll(new RegExp(`\`{3}${language}\n([^\`]*)`, 'g'))].map(match => match[1]!)
const cwd = scratchFolder({ after })

function ottla(line: string) {
  return run(process.execPath, [resolve('dist/bundle/main.js'), ...line.trim().split(' ').slice(1)], { cwd })
}

test('the first example of the page prints what the page shows', async context => {
  const inside = await refusing(context)
  const { port, clusterId } = await startBrokerFor(context, {
    options: { 'advertised.listeners': `PLAINTEXT://${inside}` },
  })
  const here = (text: string) =>
    text
      .replaceAll('localhost:29092', `localhost:${port}`)
      .replaceAll('127.0.0.1:9092', inside)
      .replace(/(?<=cluster )\S{22}/, clusterId)
  const { code, stdout } = await ottla(here(blocks('sh')[0]!))
  const shown = here(blocks('text')[0]!).replace('…\n', '')
  assert.equal(stdout.slice(0, shown.length), shown)
  assert.equal(code, 1)
})

test('the second example logs in with a file from Windows, and prints JSON', async context => {
  const { port, ca } = await startBrokerFor(context, { tls: true, users: { alice: 'secret' } })
  writeFileSync(join(cwd, 'ca.pem'), ca)
  const properties = blocks('properties')[0]!
  const examine = (text: string) => {
    writeFileSync(join(cwd, 'client.properties'), `\ufeff${text.replaceAll('\n', '\r\n')}`)
    return ottla(blocks('sh')[1]!.replace(':9092', `:${port}`))
  }
  const [finding] = JSON.parse((await examine(properties)).stdout).findings
  assert.deepEqual(finding, JSON.parse(blocks('json')[0]!))
  const fixed = await examine(properties + Object.entries(finding.settings)[0]!.join('='))
  assert.deepEqual([fixed.code, fixed.stderr, JSON.parse(fixed.stdout).findings], [0, '', []])
})

test('the page explains every finding', () => {
  const list = page.split('## Findings')[1]!
  assert.deepEqual(
    [...list.matchAll(/^- `([\w-]+)`: /gm)].map(match => match[1]),
    FINDING_IDS,
  )
})

test('the troubleshooting page has the runbooks', () => {
  const sections = Object.values(listRunbooks()).map(({ title, steps, details: [name, path] }) => {
    const list = steps.map((step, at) => `${at + 1}. ${step}`).join('\n')
    return `### ${title}\n\n${list}\n\nDetails: [${name}](${posix.relative('docs/operate', path)})`
  })
  expectBetween('docs/operate/troubleshooting.md', 'runbooks', sections.join('\n\n'))
})

test('wrong arguments end with status 2', async () => {
  for (const [args, message] of [
    ['kafka.invalid', /allowed is host:port/],
    ['alice:secret@kafka.invalid:9092', /^ottla: '\.\.\.@kafka/],
    ['kafka.invalid:9092 --timeout 30ms', /allowed is 100ms to 1d/],
    ['kafka.invalid:9092 --timeout 300', /needs a unit, as in 300s/],
    ['kafka.invalid:9092 --command-config missing', /missing: ENOENT/],
  ] as const) {
    const { code, stderr } = await ottla(`ottla doctor ${args}`)
    assert.match(stderr, message)
    assert.equal(code, 2)
  }
})

test('text from a server cannot control the terminal', () => {
  const text = 'a\u001b[2J\u009b\u202e\nok'
  const advice = { settings: { name: text }, commands: [text] }
  const problem = { id: 'clock', severity: 'error', problem: text } as const
  const report: DoctorReport = {
    ok: false,
    summary: { text, canWrite: true, canRead: true, isDataAtRisk: false, safeToStop: [] },
    causes: [{ ...problem, consequences: [text], steps: [{ text, ...advice }], runbook: null }],
    checks: [{ name: 'brokers', status: 'error', detail: text }],
    findings: [{ ...problem, fix: text, ...advice, cause: 'clock' }],
  }
  for (const output of [reportText(report), reportJson(report)]) assert.doesNotMatch(output, /[^ -~\n]|^\s*ok/m)
  assert.deepEqual(JSON.parse(reportJson(report)), report)
})

test('random addresses and replies are understood or rejected', () => {
  assert.deepEqual(parseAddress(' SASL_SSL://[::1]:9092'), { host: '::1', port: 9092 })
  const random = new SeededRandom(testSeed())
  const pieces = ['a', '.', ':', '[', ']', '[::1]', ':9092', '0', '65536', 'SSL://', ' ', '\n', '@']
  for (let round = 0; round < 5000; round++) {
    const address = parseAddress(Array.from({ length: random.below(5) }, () => random.pick(pieces)).join(''))
    if (address !== null) assert.deepEqual(parseAddress(addressText(address)), address, `SEED=${random.seed}`)
    const reply = Buffer.from('0000001100006f740021000000010005504c41494e', 'hex')
    assert.deepEqual(parseReply(reply), { kind: 'kafka', mechanisms: ['PLAIN'] })
    assert.equal(parseReply(reply.subarray(0, random.below(reply.length))), null)
    reply[random.below(reply.length)] = random.below(256)
    assert.doesNotThrow(() => parseReply(reply), `SEED=${random.seed}`)
  }
})
