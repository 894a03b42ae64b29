import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { freePort } from '../../harness/ports.js'
import { eventually } from '../../support/wait.js'
import { withContainer } from './containers.js'
import type { Docker } from './daemon.js'
import { IMAGE } from './images.js'

const flagsOf = (...variables: string[]): string[] => variables.flatMap(one => ['--env', one])

function nodeOn(port: number): string[] {
  return flagsOf(
    'KAFKA_NODE_ID=1',
    'KAFKA_PROCESS_ROLES=broker,controller',
    'KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER',
    `KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:${port + 1}`,
    `KAFKA_LISTENERS=PLAINTEXT://:${port},CONTROLLER://:${port + 1}`,
    `KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:${port}`,
  )
}

/** The HTTP server of the image, and the variables for tests. */
export async function httpChecks(context: SuiteContext, docker: Docker): Promise<void> {
  const healthy = (name: string) => eventually(() => docker.docker(['exec', name, 'ottla', 'health']))
  const port = await freePort()
  const published = ['--publish', `127.0.0.1:${port}:9404`]
  const get = (path: string) => fetch(`http://127.0.0.1:${port}${path}`)
  const readOrders = () =>
    fetch(`http://127.0.0.1:${port}/test/records`, { method: 'POST', body: '{"topic":"orders"}' })
  await check(context, 'HTTP is on without controls, and a second container in the same network runs without it', () =>
    withContainer(docker, published, [], async name => {
      await healthy(name)
      assert.match(await (await get('/metrics')).text(), /^ottla_ready\{.*\} 1$/m)
      assert.equal((await readOrders()).status, 404)
      const second = `${name}-second`
      await docker.docker([
        'run',
        '--detach',
        '--name',
        second,
        '--network',
        `container:${name}`,
        ...nodeOn(9192),
        IMAGE,
      ])
      try {
        await healthy(second)
        assert.match(await docker.docker(['logs', second]), /the port is in use; continuing/)
      } finally {
        await docker.docker(['rm', '--force', '--volumes', second])
      }
    }),
  )
  await check(context, 'a Kafka listener can have the port of HTTP', () =>
    withContainer(docker, nodeOn(9404), [], async name => assert.equal(await healthy(name), '')),
  )
  await check(context, 'a healthy container has applied its seed and serves the controls', async () => {
    const folder = temporaryFolder(context, 'seed')
    const seed = { topics: { orders: 1 }, records: { orders: ['first'] } }
    writeFileSync(join(folder, 'seed.json'), JSON.stringify(seed), { mode: 0o644 })
    const variables = flagsOf('OTTLA_SEED=/seed.json', 'OTTLA_DEV=true', 'OTTLA_CONTROLS=true', 'OTTLA_CLOCK=virtual')
    await withContainer(
      docker,
      [...published, '--volume', `${folder}/seed.json:/seed.json:ro`, ...variables],
      [],
      async name => {
        await healthy(name)
        assert.match(await (await readOrders()).text(), /"value":"first"/)
      },
    )
  })
}
