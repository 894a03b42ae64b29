import assert from 'node:assert/strict'
import { join } from 'node:path'
import { startBroker } from '#src/index.js'
import type { DoctorReport } from '#src/tools/doctor/finding.js'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { diagnose, expectFindings, type Properties } from '../../src/cli/doctor/setups.js'
import { eventually } from '../../support/wait.js'
import { projectDirectory } from '../broker.js'
import { type Docker, startDocker } from '../docker/daemon.js'
import { LIBRARY_INDEX } from '../image/assemble.js'

/** Of the image, the network and the broker's container. */
const NAME = `ottla-doctor-${process.pid}`
const OTTLA = [process.execPath, '/ottla/dist/bundle/main.js']
const PROGRAM = [
  '--volume',
  `${projectDirectory}:/ottla:ro`,
  '--volume',
  `${process.execPath}:${process.execPath}:ro`,
  NAME,
  ...OTTLA,
]

export async function containerChecks(context: SuiteContext): Promise<void> {
  const docker = await startDocker()
  context.defer(docker.stop)
  // The image contains only the shared libraries that this Node.js needs, so building it takes a second.
  const archive = join(temporaryFolder(context, 'doctor'), 'root.tar')
  const libraries = (await runOrThrow('ldd', [process.execPath])).stdout.match(/\/\S+/g)!
  await runOrThrow('tar', ['-chf', archive, LIBRARY_INDEX, ...libraries])
  await docker.docker(['import', archive, NAME])
  context.defer(() => docker.tryDocker(['image', 'rm', NAME]))
  await docker.docker(['network', 'create', NAME])
  context.defer(() => docker.tryDocker(['network', 'rm', NAME]))

  await fromOutside(context, docker)
  await withBroker(docker, await freePort(), {}, () => fromInside(context, docker))
}

/** Runs a broker with the name kafka.invalid, whose port 9092 is published as `port`. */
async function withBroker<T>(docker: Docker, port: number, options: Properties, body: () => Promise<T>): Promise<T> {
  const names = ['--name', NAME, '--hostname', 'kafka.invalid', '--network', NAME]
  const places = ['--publish', `127.0.0.1:${port}:9092`, '--tmpfs', '/data:size=64m']
  const start = [
    'start',
    '--data',
    '/data/logs',
    ...Object.entries({ listeners: 'PLAINTEXT://:9092', ...options }).flatMap(pair => ['--override', pair.join('=')]),
  ]
  try {
    await docker.docker(['run', '--detach', ...names, ...places, ...PROGRAM, ...start])
    await eventually(async () => assert.match(await docker.docker(['logs', NAME]), /ready in/), 60_000)
    return await body()
  } finally {
    await docker.tryDocker(['rm', '--force', NAME])
  }
}

async function fromOutside(context: SuiteContext, docker: Docker): Promise<void> {
  const port = await freePort()
  const reportOf = (options: Properties) => withBroker(docker, port, options, () => diagnose(`localhost:${port}`))
  await check(context, 'a container advertises its host name, and the proposed setting fixes that', async () => {
    const report = await reportOf({ 'advertised.listeners': 'PLAINTEXT://:9092' })
    expectFindings(await reportOf(expectFindings(report, 'error advertised-unknown-host').settings!))
  })
  await check(context, 'a container advertises a port at which the host has another broker', async () => {
    const other = await startBroker()
    const report = reportOf({ 'advertised.listeners': `PLAINTEXT://localhost:${other.port}` })
    expectFindings(await report.finally(() => other.close()), 'error advertised-elsewhere')
  })
  await check(context, "the port is published, but the broker listens on the container's localhost", async () => {
    const report = await reportOf({ listeners: 'PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093' })
    assert.match(expectFindings(report, 'error no-response').settings!.listeners!, /0\.0\.0\.0/)
  })
}

/** The broker advertises localhost:9092. */
async function fromInside(context: SuiteContext, docker: Docker): Promise<void> {
  const ip = await docker.docker(['inspect', '-f', '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}', NAME])
  const client = (network: string) => [
    'run',
    '--rm',
    '--network',
    network,
    '--add-host',
    `kafka.invalid:${ip.trim()}`,
    ...PROGRAM,
  ]
  const beside = ['exec', NAME, ...OTTLA]
  const reportOf = async (where: readonly string[], host: string): Promise<DoctorReport> => {
    const { stdout, stderr } = await docker.tryDocker([...where, 'doctor', `${host}:9092`, '--json'])
    assert.notEqual(stdout, '', stderr)
    return JSON.parse(stdout)
  }
  for (const [name, where, host, ...expected] of [
    ["a client in the broker's container", beside, 'localhost'],
    ['the same client with the wildcard address', beside, '0.0.0.0'],
    ['the same client with the name of the container', beside, 'kafka.invalid', 'warning advertised-loopback'],
    ['a client in another container is sent to localhost', client(NAME), 'kafka.invalid', 'error advertised-loopback'],
    ['a client in another container connects to localhost', client(NAME), 'localhost', 'error connection-refused'],
    ["a client's container is not in the network", client('none'), 'kafka.invalid', 'error unreachable'],
  ] as const) {
    await check(context, name, async () => void expectFindings(await reportOf(where, host), ...expected))
  }
  await check(context, 'the volume is nearly full', async () => {
    const fill = "fs.writeFileSync('/data/filler', Buffer.alloc(62 * 1048576))"
    await docker.docker(['exec', NAME, process.execPath, '-e', fill])
    expectFindings(await reportOf(beside, 'localhost'), 'warning disk-full')
  })
}
