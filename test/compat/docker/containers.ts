import assert from 'node:assert/strict'
import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { describeEnd, type Finished } from '../../harness/process.js'
import { composeCommands, UNUSUAL_VARIABLES } from '../../support/compose-commands.js'
import { eventually } from '../../support/wait.js'
import type { Docker } from './daemon.js'
import { IMAGE } from './images.js'

/** What the image may have besides Node.js, whose size depends on its version. */
const OWN_MB_MAX = 50
const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qg'

/** Starts single containers with different variables, files and commands. */
export async function containerChecks(context: SuiteContext, docker: Docker): Promise<void> {
  await check(context, `the image adds less than ${OWN_MB_MAX} MB to Node.js and does not run as root`, async () => {
    const size = Number(await docker.docker(['image', 'inspect', '-f', '{{.Size}}', IMAGE])) / 1e6
    const node = Number(await docker.docker(['run', '--rm', IMAGE, 'node', '-p', 'fs.statSync(process.execPath).size']))
    assert.ok(size - node / 1e6 < OWN_MB_MAX, `${size} MB, of which Node.js has ${node / 1e6}`)
    const ids = await docker.docker([
      'run',
      '--rm',
      '--entrypoint',
      'node',
      IMAGE,
      '-p',
      'process.getuid() + ":" + process.getgid()',
    ])
    assert.equal(ids.trim(), '1000:1000')
    return `${size.toFixed(0)} MB`
  })
  await check(context, 'without variables, one node starts, and docker stop shuts it down in a controlled way', () =>
    withContainer(docker, [], [], async name => {
      await eventually(() => docker.docker(['exec', name, 'ottla', 'health']))
      const startedAt = Date.now()
      await docker.docker(['stop', name])
      assert.ok(Date.now() - startedAt < 5000, 'the node handles SIGTERM instead of being killed')
      assert.equal((await docker.docker(['inspect', '-f', '{{.State.ExitCode}}', name])).trim(), '0')
    }),
  )
  await check(context, 'variables override a mounted server.properties, and the data survives in a volume', () =>
    mounted(docker, temporaryFolder(context, 'mounted')),
  )
  await check(context, 'docker run starts programs of the image and commands of ottla', async () => {
    const outputOf = async (...args: string[]) => (await docker.docker(['run', '--rm', IMAGE, ...args])).trim()
    assert.equal(await outputOf('sh', '-c', 'sleep 0.1; echo hello'), 'hello')
    assert.equal(await outputOf('bash', '-c', '[[ -x /etc/kafka/docker/run ]] && echo hello'), 'hello')
    assert.match(await outputOf('random-uuid'), /^[\w-]{22}$/)
    assert.match(await outputOf('--version'), /^\d+\.\d+\.\d+/)
  })
  await check(context, 'every way into the image keeps variables with - or . in their names', () =>
    keptVariables(docker),
  )
  await check(context, 'the health checks and init commands of Compose files work', () => composeChecks(docker))
  await check(context, 'invalid variables are reported', async () => {
    const refused = async (...variables: string[]): Promise<Finished> => {
      const finished = await docker.tryDocker(['run', '--rm', ...variables.flatMap(one => ['--env', one]), IMAGE])
      assert.equal(finished.code, 1, describeEnd(finished))
      return finished
    }
    const controller = await refused('KAFKA_PROCESS_ROLES=controller', 'KAFKA_ADVERTISED_LISTENERS=A://a:1')
    assert.match(controller.stderr, /KAFKA_ADVERTISED_LISTENERS is not supported on a KRaft controller/)
    const incomplete = await refused('KAFKA_NODE_ID=1')
    assert.match(incomplete.stderr, /process\.roles/)
  })
}

export async function withContainer(
  docker: Docker,
  flags: readonly string[],
  args: readonly string[],
  body: (name: string) => Promise<void>,
): Promise<void> {
  const name = `ottla-compat-${process.pid}-alone`
  await docker.docker(['run', '--detach', '--name', name, ...flags, IMAGE, ...args])
  try {
    await body(name)
  } finally {
    await docker.docker(['rm', '--force', '--volumes', name])
  }
}

async function keptVariables(docker: Docker): Promise<void> {
  // The node names the invalid value only if the variable reaches it.
  const invalid = ['--env', 'KAFKA_process.roles=lost-or-not']
  const ways = [[], ['/etc/kafka/docker/run'], ['sh', '-c', '/etc/confluent/docker/run'], ['sh', '-c', 'ottla health']]
  for (const args of ways) {
    const finished = await docker.tryDocker(['run', '--rm', ...invalid, IMAGE, ...args])
    assert.match(finished.stderr, /lost-or-not/, `${args.join(' ')}: ${describeEnd(finished)}`)
  }
  const assignments = Object.entries(UNUSUAL_VARIABLES).map(([name, value]) => `${name}=${value}`)
  const flags = [...assignments.flatMap(one => ['--env', one]), '--entrypoint', '/bin/sh']
  const lines = (await docker.docker(['run', '--rm', ...flags, IMAGE, '-c', 'env'])).split('\n')
  for (const assignment of assignments) assert.ok(lines.includes(assignment), assignment)
}

function composeChecks(docker: Docker): Promise<void> {
  return withContainer(docker, [], [], async name => {
    await eventually(() => docker.docker(['exec', name, 'ottla', 'health']))
    for (const { command, status, output } of composeCommands(9092)) {
      const finished = await docker.tryDocker(['exec', name, '/bin/sh', '-c', command])
      assert.match(finished.stdout + finished.stderr, output, `${command}: ${describeEnd(finished)}`)
      assert.equal(finished.code, status, command)
    }
  })
}

async function mounted(docker: Docker, folder: string): Promise<void> {
  const volume = `ottla-compat-${process.pid}-data`
  const lines = [
    'process.roles=broker,controller',
    'node.id=7',
    'controller.quorum.voters=7@localhost:9093',
    'listeners=PLAINTEXT://:9092,CONTROLLER://:9093',
    'advertised.listeners=PLAINTEXT://localhost:9092',
    'controller.listener.names=CONTROLLER',
    'num.partitions=3',
  ]
  writeFileSync(join(folder, 'server.properties'), `${lines.join('\n')}\n`)
  // Let the user of the container read the folder.
  chmodSync(folder, 0o755)
  const places = ['--volume', `${folder}:/mnt/shared/config:ro`, '--volume', `${volume}:/var/lib/kafka/data`]
  const variables = ['--env', `CLUSTER_ID=${CLUSTER_ID}`, '--env', 'KAFKA_LOG_DIRS=/var/lib/kafka/data']
  // Formatting is logged only at this level.
  variables.push('--env', 'KAFKA_LOG4J_ROOT_LOGLEVEL=DEBUG')
  try {
    for (const expected of [/Formatting metadata directory \/var\/lib\/kafka\/data/, /ready in/]) {
      await withContainer(docker, [...places, ...variables], [], async name => {
        await eventually(() => docker.docker(['exec', name, 'ottla', 'health']))
        const log = await docker.docker(['logs', name])
        assert.match(log, expected)
        assert.doesNotMatch(log, /only processes of Ottla respect the locks/)
        const identity = await docker.docker([
          'exec',
          name,
          'bash',
          '-c',
          'echo "$(< /var/lib/kafka/data/meta.properties)"',
        ])
        assert.match(identity, new RegExp(`^cluster.id=${CLUSTER_ID}$`, 'm'))
        assert.match(identity, /^node.id=7$/m)
        if (expected.source === 'ready in')
          assert.doesNotMatch(log, /Formatting/, 'an existing volume must not be formatted')
        await docker.docker(['stop', name])
      })
    }
  } finally {
    await docker.tryDocker(['volume', 'rm', volume])
  }
}
