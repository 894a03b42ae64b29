/** Restores with other flags, and of a restored cluster. Each is compared with a plain restore that has passed its audit. */
import { isDeepStrictEqual } from 'node:util'
import { wallTime } from '#src/runtime/node/real-time.js'
import { backUp } from '#src/tools/backup/back-up.js'
import { DEFAULTS } from '../../src/tools/backup/model-cluster.js'
import type { MemoryStore } from '../../support/stores/memory-store.js'
import { SimProcess } from '../process.js'
import type { Audited } from './auditor.js'
import { expectReadableEnds, isSameRow } from './compare-topics.js'
import { type Restored, restore } from './restored.js'
import { connect } from './source/client.js'
import { KAFKA_DEFAULTS, SourceCluster } from './source/cluster.js'
import { type BackupWorld, Violation } from './world.js'

/** Restores with `--at`, if possible to a time in a gap of compaction. */
export async function expectCut(
  world: BackupWorld,
  store: MemoryStore,
  { id, restored, timeMs }: Audited,
): Promise<void> {
  const logs = [...restored.topics.values()].flatMap(topic => topic.logs)
  const afterGaps = logs.flatMap(({ batches, start }) =>
    batches.filter((one, at) => one.baseOffset > (batches[at - 1]?.endOffset ?? start)),
  )
  const atMs = Math.min(timeMs, world.randomOf('cut').pick(afterGaps)?.timestamp ?? timeMs) - 1
  if (afterGaps.length > 0) world.count('check: cut in a gap of compaction', String(atMs))
  const cut = await restore(store, { backup: id, atMs })
  expectReadableEnds(cut)
  for (const [name, topic] of restored.topics) {
    for (const [at, whole] of topic.logs.entries()) {
      const { rows } = cut.topics.get(name)!.logs[at]!
      const earlier = whole.batches.filter(({ timestamp }) => timestamp <= atMs)
      const end = earlier.findLast(({ rows }) => rows.length > 0)?.endOffset ?? 0
      const plain = earlier.flatMap(batch => (batch.kind === 'plain' ? batch.rows : []))
      const wrong =
        [...rows.values()].find(row => row.offset >= end || !isSameRow(row, whole.rows.get(row.offset))) ??
        plain.find(({ offset }) => offset >= whole.start && !rows.has(offset))
      if (wrong) throw new Violation('records', `a cut of ${id} is wrong at offset ${wrong.offset} of ${name}-${at}`)
    }
  }
}

/** Clusters with one bucket for tiered storage would delete each other's objects if they shared a topic id. */
export async function expectNewTopicIds(
  world: BackupWorld,
  store: MemoryStore,
  { id, restored }: Audited,
): Promise<void> {
  const choices = world
    .randomOf('staging')
    .pick([{ keepsOldRecords: true }, { exclude: ['table'] }, { label: 'other' }])
  world.count('check: two restores', JSON.stringify(choices))
  const used = new Set([...restored.topics.values()].map(topic => topic.id))
  for (const [name, topic] of (await restore(store, { backup: id, ...choices })).topics) {
    if (used.has(topic.id)) throw new Violation('new topic ids', `two restores of ${id} have the id of ${name}`)
  }
}

/** The restored cluster takes over the destination before any client has come back, and is restored in turn. */
export async function expectSecondRound(
  world: BackupWorld,
  store: MemoryStore,
  { restored, command }: Audited,
): Promise<void> {
  await world.sleep(1000)
  world.count('check: second round', '')
  store.bucket.wallTime = wallTime
  const link = { latencyMs: 1, failOneIn: Infinity, fetchBytesMax: 50_000 }
  const client = connect(startCluster(world, restored), new SimProcess('again', () => {}), link)
  const allowGaps = command.allowsGaps ? ['*'] : undefined
  const { problems } = await backUp(client, store, {
    ...DEFAULTS,
    takesOver: true,
    objectBytes: 50_000,
    wallTime,
    allowGaps,
  })
  if (problems.length > 0) throw new Violation('second round', problems.join(' '))
  const [before, after] = [summarize(restored), summarize(await restore(store))]
  const changed = [...before.keys(), ...after.keys()].find(
    name => !isDeepStrictEqual(before.get(name), after.get(name)),
  )
  if (changed !== undefined) throw new Violation('second round', `${changed} has changed`)
}

function startCluster(world: BackupWorld, { topics, groups, defaults }: Restored): SourceCluster {
  const cluster = new SourceCluster(world, 'restored')
  cluster.defaults.set(
    Object.fromEntries(Object.entries(defaults).filter(([name, value]) => value !== KAFKA_DEFAULTS[name])),
  )
  for (const [name, { logs, options }] of topics) {
    const topic = cluster.createTopic(name, logs.length, options)
    for (const [at, { batches, start, end }] of logs.entries()) topic.logs[at]!.load(batches, start, end)
  }
  const logs = new Map(cluster.logs.map(log => [log.name, log]))
  for (const [id, { options, commits, shareStarts }] of groups) {
    // A group that has only offsets is a classic one until a member joins.
    const group = cluster.createGroup(id, shareStarts.size > 0 ? 'share' : commits.size > 0 ? 'classic' : null, options)
    for (const [name, commit] of commits) {
      cluster.commit(group, logs.get(name)!, { ...commit, transaction: null, inputs: [], outputs: [] })
    }
    for (const [name, start] of shareStarts) {
      cluster.share(group, logs.get(name)!, { storedStart: start, completeCount: 0, firstUnacknowledged: start })
    }
  }
  return cluster
}

function summarize({ topics, groups, defaults }: Restored): Map<string, unknown> {
  const summary = new Map<string, unknown>([...groups].map(([id, group]) => [`group ${id}`, group]))
  for (const [name, { options, logs }] of topics) {
    summary.set(`topic ${name}`, { ...defaults, ...options })
    for (const [at, { start, end, rows }] of logs.entries())
      summary.set(`${name}-${at}`, [start, end, [...rows.values()]])
  }
  return summary
}
