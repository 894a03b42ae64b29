/** Servers and clients for the tests of the doctor. */

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import net from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { clientOf } from '#src/cli/doctor/doctor.js'
import { reportText } from '#src/cli/doctor/report.js'
import { renderProperties } from '#src/config/properties.js'
import { parseAddress } from '#src/kafka-client/address.js'
import type { ExaminedClient } from '#src/tools/doctor/client.js'
import { examine } from '#src/tools/doctor/examine.js'
import type { DoctorReport, Finding } from '#src/tools/doctor/finding.js'
import { listenLocally } from '../../../harness/ports.js'
import { placedTopic } from '../../../support/fixtures/new-topics.js'
import { createTopicAt } from '../../../support/plain-requests.js'
import { writeInto } from '../../../support/system/scratch-folder.js'
import { expectParses } from '../admin/dry-program.js'

export type Properties = Readonly<Record<string, string>>

async function resolve(host: string): Promise<string[]> {
  if (['localhost', '127.0.0.1', 'alias.invalid'].includes(host)) return ['127.0.0.1']
  throw Object.assign(new Error(host), { code: 'ENOTFOUND' })
}

export async function diagnose(
  servers: string,
  properties: Properties = {},
  { timeoutMs = 120_000, ...changes }: Partial<ExaminedClient> & { timeoutMs?: number } = {},
): Promise<DoctorReport> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-doctor-'))
  const file = writeInto(folder, 'client.properties', renderProperties(Object.entries(properties), []))
  const client = await clientOf(file).finally(() => rmSync(folder, { recursive: true }))
  const addresses = servers.split(',').map(text => parseAddress(text)!)
  return examine(addresses, { ...client, resolve, ...changes }, timeoutMs)
}

/** Asserts all findings, each as 'severity id', and returns the first. */
export function expectFindings(report: DoctorReport, ...expected: readonly string[]): Finding {
  assert.deepEqual(namesOf(report), expected, reportText(report))
  assert.equal(report.ok, !expected.some(name => name.startsWith('error')))
  for (const { commands = [] } of report.findings) commands.forEach(expectParses)
  return report.findings[0]!
}

export function namesOf({ findings }: DoctorReport): string[] {
  return findings.map(({ severity, id }) => `${severity} ${id}`)
}

/** Starts a server. Returns its host:port. */
export async function serve(context: TestContext, server: net.Server): Promise<string> {
  server.on('connection', socket => {
    socket.on('error', () => {})
    context.after(() => socket.destroy())
  })
  context.after(() => server.close())
  return `127.0.0.1:${await listenLocally(server)}`
}

/** Forwards a port, like NAT. `allows` sees each piece that the client sends, and may discard it. */
export function forward(context: TestContext, to: () => string, allows = (_: Buffer) => true): Promise<string> {
  const server = net.createServer(outer => {
    const inner = net.connect(parseAddress(to())!).on('error', () => outer.destroy())
    outer.on('data', (bytes: Buffer) => allows(bytes) && inner.write(bytes)).on('close', () => inner.destroy())
    inner.pipe(outer)
  })
  return serve(context, server)
}

/** An address that refuses connections: the local end of a connection, where no other test can start to listen. */
export async function refusing(context: TestContext): Promise<string> {
  const socket = net.connect(parseAddress(await serve(context, net.createServer()))!).on('error', () => {})
  await once(socket, 'connect')
  return `127.0.0.1:${socket.localPort}`
}

/** Creates a topic with one partition on these brokers. */
export async function createTopic(address: string, name: string, brokerIds: number[], minIsr = 1): Promise<void> {
  await createTopicAt(address, placedTopic(name, [brokerIds], { 'min.insync.replicas': minIsr }))
}

export function trusting(ca: string): Properties {
  return { 'security.protocol': 'SSL', 'ssl.truststore.type': 'PEM', 'ssl.truststore.certificates': ca }
}

export function login(password: string): Properties {
  return {
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': 'PLAIN',
    'sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="${password}";`,
  }
}
