/** Checks the Compose files and the manual's `docker run` commands without Docker. The suite `docker` runs them. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { readComposeServices } from './support/system/compose-file.js'

const SECURE = 'docker-compose.secure.yml'
const EXAMPLE = 'examples/compose/compose.yaml'
const GUIDE = readFileSync('docs/operate/docker.md', 'utf8')
/** How long the guide's `roll` waits for a node. */
const WAIT_MINUTES = Number(/--wait-timeout (\d+)/.exec(GUIDE)![1]) / 60
const SECRETS = { ADMIN_PASSWORD: 'a', NODE_PASSWORD: 'b', TOKEN_SECRET: 'c' }

/** Returns the published addresses of a file, and those that its nodes advertise to clients outside of its network. */
function addressesOf(file: string, variables: Readonly<Record<string, string>> = {}) {
  const nodes = Object.values(readComposeServices(file, { ...SECRETS, ...variables })).filter(({ ports }) => ports)
  const listeners = nodes.flatMap(({ environment }) => String(environment.KAFKA_ADVERTISED_LISTENERS).split(','))
  return {
    published: nodes.flatMap(({ ports }) => ports!.map(mapping => mapping.replace(/:\d+$/, ''))),
    advertised: listeners.filter(one => !/^(INSIDE|DOCKER):/.test(one)).map(one => one.split('://')[1]!),
  }
}

for (const file of ['docker-compose.yml', SECURE, EXAMPLE]) {
  test(`${file} publishes only on 127.0.0.1, and advertises no name that could resolve to ::1`, () => {
    const { published, advertised } = addressesOf(file)
    for (const address of published) assert.match(address, /^127\.0\.0\.1:\d+$/)
    assert.deepEqual(advertised, published.slice(0, advertised.length))
  })

  test(`OTTLA_HOST_IP opens exactly the Kafka ports of ${file}, and the nodes advertise them`, () => {
    const { published, advertised } = addressesOf(file, { OTTLA_HOST_IP: '192.0.2.1' })
    const opened = published.filter(address => !address.startsWith('127.0.0.1:'))
    for (const address of advertised) assert.match(address, /^192\.0\.2\.1:\d+$/)
    assert.deepEqual(opened, advertised)
  })

  test(`${file} never pulls an image that has our name`, () => {
    for (const [name, service] of Object.entries(readComposeServices(file, SECRETS))) {
      assert.equal(service.pull_policy, 'never', name)
    }
  })

  test(`no node of ${file} becomes unhealthy while \`up --wait\` waits for its recovery`, () => {
    const nodes = Object.values(readComposeServices(file, SECRETS)).filter(({ ports }) => ports)
    for (const { healthcheck } of nodes) assert.equal(healthcheck.start_period, `${WAIT_MINUTES}m`)
  })
}

test('the health check of the image allows the same time for a recovery', () => {
  assert.match(readFileSync('Dockerfile', 'utf8'), new RegExp(`^HEALTHCHECK .*--start-period=${WAIT_MINUTES}m `, 'm'))
})

for (const file of ['docker-compose.yml', SECURE]) {
  test(`in ${file}, only the service that the guide names builds the image, from the Dockerfile's base`, () => {
    const NODE_IMAGE = /^ARG NODE_IMAGE=(\S+)/m.exec(readFileSync('Dockerfile', 'utf8'))![1]
    const services = Object.entries(readComposeServices(file, SECRETS))
    assert.deepEqual(
      services.flatMap(([name, { build }]) => (build === undefined ? [] : [{ name, build }])),
      [{ name: /docker compose build (\S+) &&/.exec(GUIDE)![1], build: { context: '.', args: { NODE_IMAGE } } }],
    )
  })
}

test('no secret of the secured cluster has a default', () => {
  for (const name of Object.keys(SECRETS)) {
    assert.throws(() => readComposeServices(SECURE, { ...SECRETS, [name]: '' }), /is required/)
  }
})

test('no secured node shares a volume with another node, or mounts that of the CA', () => {
  const { certificates, ...nodes } = readComposeServices(SECURE, SECRETS)
  const authority = certificates!.volumes.find(mount => mount.endsWith(':/etc/kafka/secrets'))!
  const mounts = [authority, ...Object.values(nodes).flatMap(({ volumes }) => volumes)]
  const volumes = mounts.map(mount => mount.split(':')[0])
  assert.deepEqual(volumes, [...new Set(volumes)])
})

test('each `docker run` of the manual publishes only on 127.0.0.1', () => {
  const pages = readdirSync('docs', { recursive: true, encoding: 'utf8' }).filter(name => name.endsWith('.md'))
  for (const file of ['Dockerfile', 'README.md', ...pages.map(name => join('docs', name))]) {
    const commands = readFileSync(file, 'utf8').match(/docker run (\\\r?\n|[^\n`])*/g) ?? []
    for (const [, mapping] of commands.join('\n').matchAll(/ (?:-p|--publish)[ =](\S+)/g)) {
      assert.match(mapping!, /^127\.0\.0\.1:/, file)
    }
  }
})
