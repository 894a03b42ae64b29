import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { startCluster } from '#src/index.js'
import { commandsFor, numbered } from '../run.js'

const folder = mkdtempSync(join(tmpdir(), 'ottla-assign-'))
const kafka = await startCluster({
  brokers: 2,
  registry: true,
  options: { 'broker.rack': 'a', 'offsets.topic.replication.factor': 1, 'offsets.topic.num.partitions': 2 },
})
const [first, second] = ['first', 'second'].map(name => join(folder, name)) as [string, string]
await kafka.addNode({ options: { 'broker.rack': 'b', 'log.dirs': `${first},${second}` } })
after(async () => {
  await kafka.close()
  rmSync(folder, { recursive: true })
})
const { run, ok, fails, json } = commandsFor(kafka)

const fileOf = (...partitions: object[]) => ({ input: JSON.stringify({ version: 1, partitions }) })
const assignmentOf = async (topic: string): Promise<{ replicas: number[]; log_dirs: string[] }[]> =>
  JSON.parse(await ok(`cluster assignment ${topic}`)).partitions

test('a file places replicas on nodes and disks, and the assignment of before takes that back', async () => {
  await ok('topics create orders -p 2 -r 1')
  await ok('produce orders -p 0', { input: numbered(100) })
  const before = await ok('cluster assignment orders')
  const wanted = [
    { topic: 'orders', partition: 0, replicas: [3, 1], log_dirs: [second, 'any'] },
    { topic: 'orders', partition: 1, replicas: [2, 1], log_dirs: ['any', 'any'] },
  ]
  const warning = /Warning: replicas of orders-1 will share a rack/
  assert.match(await ok('cluster reassign - --dry-run', fileOf(...wanted)), warning)
  await fails('cluster reassign -', 2, /add --yes to reassign/, fileOf(...wanted))
  assert.equal(await ok('cluster assignment orders'), before)
  assert.match(await ok('cluster reassign - --yes', fileOf(...wanted)), /^Moved 2 partitions/)
  assert.deepEqual(await assignmentOf('orders'), wanted)
  assert.equal((await json('topics describe orders'))[0].partitions[0].leader, 3)
  assert.match(await ok('cluster reassign -', fileOf(...wanted)), /Nothing to do/)
  assert.match((await run('cluster reassign - --yes', { input: before })).stderr, /will have fewer replicas/)
  assert.equal(await ok('cluster assignment orders'), before)
  assert.equal(await ok('consume orders'), numbered(100))
})

test('one refused partition stops the whole file', async () => {
  await ok('topics create guarded -p 3 -r 2 -c min.insync.replicas=2')
  const before = await ok('cluster assignment guarded')
  const entries = [[1, 2, 3], [1], [1, 7]].map((replicas, partition) => ({ topic: 'guarded', partition, replicas }))
  const { stderr } = await fails('cluster reassign - --yes', 1, /2 partitions cannot be reassigned/, fileOf(...entries))
  assert.match(stderr, /^standard input:1:\d+: partitions\[1\].replicas: guarded-1 would have 1 replica in sync/)
  assert.match(stderr, /partitions\[2\].replicas\[1\]: node 7 is not a broker/)
  await fails('cluster reassign - --yes', 1, /standard input:1:2: invalid JSON/, { input: '{' })
  await fails(`cluster reassign ${join(folder, 'absent.json')}`, 1, /cannot read .*absent.json: ENOENT/)
  await fails(
    'topics alter guarded -r 1 --yes',
    1,
    /first run: ottla configs set --topic guarded min.insync.replicas=1/,
  )
  await fails('topics alter guarded -r 4 --yes', 1, /needs 4 brokers, and there are 3/)
  assert.equal(await ok('cluster assignment guarded'), before)
})

test('a saved plan is a file for reassign', async () => {
  await ok('topics create saved -p 2 -r 1')
  const file = join(folder, 'plan.json')
  await ok(`topics alter saved -r 3 --dry-run --save-plan ${file}`)
  await fails(`topics alter saved -r 3 --yes --save-plan ${folder}`, 1, /nothing was changed: cannot write the plan/)
  await ok(`cluster reassign ${file} --yes`)
  const replicasOf = (all: { replicas: number[] }[]) => all.map(({ replicas }) => replicas)
  assert.deepEqual(
    replicasOf(await assignmentOf('saved')),
    replicasOf(JSON.parse(readFileSync(file, 'utf8')).partitions),
  )
  assert.match(await ok('topics alter saved -r 3'), /replication factor of 3. Nothing to do/)
})

test('replicas move between the disks of a node', async () => {
  await ok('topics create logs -p 3 -r 3')
  await ok('produce logs -p 1', { input: numbered(100) })
  const disks = async () => (await assignmentOf('logs')).map(one => one.log_dirs[one.replicas.indexOf(3)])
  await ok(`cluster move logs --node 3 --to-dir ${first}/ --yes`)
  assert.deepEqual(await disks(), [first, first, first])
  await ok(`cluster move logs --node 3 --to-dir ${second} -p 1 --yes`)
  assert.deepEqual(await disks(), [first, second, first])
  const back = `cluster move logs --node 3 --from-dir ${second} --to-dir ${first}`
  assert.match(await ok(`${back} --yes`), /^Moved 1 partition /)
  assert.match(await ok(back), /Nothing to do/)
  assert.equal(await ok('consume logs'), numbered(100))
  await fails('cluster move logs --node 3 --to-dir /nowhere', 1, /node 3 has no directory \/nowhere/)
  await fails(`cluster move logs --node 3 --from-dir ${first} --to-dir ${first}`, 2, /the same directory/)
  await fails(`cluster move logs --node 3 --to-dir ${first} -p 3`, 1, /has no partition 3/)
  await ok('cluster reassign - --yes', fileOf({ topic: 'logs', partition: 0, replicas: [1, 2] }))
  await fails(`cluster move logs --node 3 --to-dir ${first} -p 0,1`, 1, /node 3 has no replica of logs-0$/m)
})

test('the replication factor of internal topics rises and falls', async () => {
  await ok('topics create read -p 1 -r 1')
  await ok('produce read', { input: numbered(3) })
  await ok('consume read --group readers')
  for (const topic of ['__consumer_offsets', '_schemas']) {
    for (const factor of [3, 2]) {
      await ok(`topics alter ${topic} -r ${factor} --yes`)
      const all = await assignmentOf(topic)
      assert.ok(
        all.every(({ replicas }) => replicas.length === factor && replicas.includes(3)),
        JSON.stringify(all),
      )
    }
    assert.doesNotMatch(await ok(`configs list --topic ${topic}`), /throttled/)
    await fails(`topics alter ${topic} -p 99 --yes`, 1, /internal/)
  }
  assert.equal(await ok('consume read --group readers'), '')
})

test('topics alter makes exactly one kind of change', async () => {
  await fails('topics alter any', 2, /'--partitions <count>' or '--replication-factor <count>'/)
  await fails('topics alter any -p 9 -r 2', 2, /cannot be used with/)
  await fails('topics alter any -p 9 --throttle 1MiB', 2, /cannot be used with/)
  await fails('topics alter absent -r 2', 1, /does not exist/)
})
