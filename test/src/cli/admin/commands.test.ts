/** The bundled command in real processes. The tests after the examples use the topics and users that those leave. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { after, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { freePort } from '../../../harness/ports.js'
import { examples, prepareExamples, stable } from './manual.js'
import { commandsFor, numbered } from './run.js'

const { shell, options, env, remove } = prepareExamples(await freePort(), await freePort(), await freePort())
const kafka = await startBroker({ options: Object.fromEntries(options.map(option => option.split(/=(.*)/))) })
after(() => kafka.close().finally(remove))
const { ok } = commandsFor({ bootstrapServers: env.OTTLA_BOOTSTRAP_SERVER })

test('the examples of the manual print what its pages show', async () => {
  assert.ok(examples.length > 40)
  for (const { command, output } of examples) assert.equal(stable(await shell(command)), stable(output), command)
})

test('missing settings, a wrong password and a missing ACL are explained', async () => {
  assert.match(await shell('ottla topics -b localhost:9094; echo $?'), /add --command-config FILE\n.*doctor.*\n3\n$/)
  const secure = '-b localhost:9094 --command-config'
  const refused = await shell(`ottla topics ${secure} <(sed s/alice-secret/hush/ client.properties); echo $?`)
  assert.match(refused, /cannot authenticate.*\n.*ottla doctor localhost:\d+ --command-config .*\n3\n$/)
  assert.doesNotMatch(refused, /hush/)
  assert.match(await shell(`ottla consume images ${secure} client.properties; echo $?`), /lacks an ACL.*\n1\n$/)
})

test('options for starting nodes are refused by the subcommands of cluster', async () => {
  assert.match(await shell('ottla cluster describe --nodes 2; echo $?'), /--nodes is for starting nodes.*\n2\n$/s)
})

test('a closed pipe ends the command quietly, and other write errors commit nothing', async () => {
  await ok('topics create many')
  await ok('produce many', { input: numbered(60_000) })
  assert.equal(await shell('ottla consume many --follow | head -1'), '0\n')
  assert.match(
    await shell('ottla consume many -g lost 1<client.properties; echo $?'),
    /cannot write to standard output.*\n1\n$/,
  )
  assert.equal(await ok('consume many -g lost -n 1'), '0\n')
})

test('a pipe commits only with --commit, and a file without it', async () => {
  const next = (group: string) => ok(`consume many -g ${group} -n 1 --no-commit`)
  assert.match(await shell('ottla consume many -g piped -n 1000 | head -1'), /keeps its offsets.*--commit.\n0\n$/)
  assert.equal(await next('piped'), '0\n')
  assert.equal(await shell('ottla consume many -g piped -n 2 --commit | cat'), '0\n1\n')
  assert.equal(await next('piped'), '2\n')
  assert.equal(await shell('ottla consume many -g filed -n 3 > many.txt'), '')
  assert.equal(await next('filed'), '3\n')
})

test('after Ctrl-C, produce reports its records and consume has committed', async context => {
  await ok('topics create live')
  const producer = spawn('ottla', ['produce', 'live'], { env })
  const consumer = spawn('ottla', ['consume', 'live', '-f', '-g', 'watcher', '--commit'], { env })
  for (const child of [producer, consumer]) context.after(() => child.kill('SIGKILL'))
  const summary = once(producer.stdout, 'data')
  producer.stdin.write('whole\nhal')
  assert.equal(String(await once(consumer.stdout, 'data')), 'whole\n')
  for (const child of [producer, consumer]) {
    child.kill('SIGINT')
    assert.deepEqual(await once(child, 'exit'), [130, null])
  }
  assert.equal(String(await summary), 'Wrote 1 record to live.\n')
  assert.equal(await ok('consume live -g watcher'), '')
})

test('completion offers commands, options, choices and only those names that need no quotes', async () => {
  for (const group of ['team-a', 'team;b']) await ok(`consume orders -g ${group}`)
  for (const [words, expected] of Object.entries({
    'topics de': 'describe\ndelete\n',
    'topics list --js': '--json\n',
    'produce orders --compression z': 'zstd\n',
    'groups describe team': 'team-a\n',
    "consume -b localhost:9094 --command-config=client.properties ''": 'orders\n',
  })) {
    assert.equal(await shell(`ottla __complete -- ${words}`), expected)
  }
})
