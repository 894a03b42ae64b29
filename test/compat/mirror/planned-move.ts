import assert from 'node:assert/strict'
import type { Promotion } from '#src/tools/mirror/types.js'
import { eventually } from '../../support/wait.js'
import { SETTLE_MS } from '../backup/partition-client.js'
import { kcat, type MixedCluster } from '../mixed/mixed-cluster.js'
import { continueOnTarget, type Progress, runOnSource, untilProgressArrives } from './applications.js'
import { attempt, type ClusterPair, ottla } from './cluster-pair.js'
import { checkFiles } from './files.js'

const COMPACTED = 'prices'
const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd']

/** Stops the applications, and promotes while Kafka runs. A promotion must finish the work of a killed mirror. */
export async function plannedMove(pair: ClusterPair, mirror: 'running' | 'killed'): Promise<void> {
  const { source, target } = pair
  let progress!: Progress
  let promotion!: Promotion
  await pair.step('Kafka compacts a topic with transactions and all codecs', () => compactInSource(pair))
  await runOnSource(pair, ledger =>
    pair.step('the mirror follows the applications until they stop, and verify finds no difference', async () => {
      pair.startMirror()
      const { counted } = await untilProgressArrives(pair, ledger)
      await pair.untilFollowing()
      await ottla(target, 'mirror verify')
      if (mirror === 'killed') await pair.mirror.ended(0)
      await ledger.untilProgress()
      await ledger.stop()
      progress = { counted, booked: ledger.committed }
    }),
  )
  await pair.step(`the promotion of a ${mirror} mirror misses nothing`, async () => {
    promotion = await pair.promote()
    const { isCaughtUp, hasExactOffsets, unprovenProducers } = promotion
    assert.deepEqual([isCaughtUp, hasExactOffsets, unprovenProducers], [true, true, []])
  })
  await pair.check('verify finds no difference', async () => void (await ottla(target, 'mirror verify')))
  await pair.check('librdkafka reads the same compacted records on both sides', async () => {
    assert.deepEqual(await readCompacted(target), await readCompacted(source))
  })
  await pair.check('the mirror ends, and cannot start again', async () => {
    const before = await readCompacted(target)
    await kcat(['-b', source.bootstrap, '-P', '-t', COMPACTED, '-K:'], 'too:late\n')
    if (mirror === 'running') assert.notEqual(await pair.mirror.ended(SETTLE_MS), -1, 'it had to be killed')
    assert.match((await attempt(target, 'mirror verify')).stdout, /Wrong: prices-0: .* beyond the end of the promotion/)
    const again = await attempt(target, `mirror ${source.allAddresses}`)
    assert.equal(again.code, 1)
    assert.match(again.stderr, /promoted/)
    assert.deepEqual(await readCompacted(target), before)
  })
  await continueOnTarget(pair, progress)
  await checkFiles(pair, promotion, true)
}

/** Leaves gaps at the start, between batches and within them, and the empty batches that Kafka's cleaner keeps. */
async function compactInSource(pair: ClusterPair): Promise<void> {
  const options = ['cleanup.policy=compact', 'segment.ms=1', 'min.cleanable.dirty.ratio=0']
  await pair.createTopics(`${COMPACTED} --partitions 1 --config ${options.join(' --config ')}`)
  const write = (keys: readonly string[], ...flags: string[]) => {
    const lines = keys.map(key => `${key}:${'price '.repeat(50)}\n`)
    return kcat(['-b', pair.source.bootstrap, '-P', '-t', COMPACTED, '-K:', ...flags], lines.join(''))
  }
  for (const codec of CODECS) {
    await write(['shared'])
    await write(['shared'], '-X', `transactional.id=emptied-${codec}`)
    await write(['shared', codec, 'shared'], '-z', codec, '-X', `transactional.id=${codec}`)
  }
  // The cleaner leaves the last segment alone.
  await write(['last'])
  await eventually(
    async () => assert.equal((await readCompacted(pair.source)).length, CODECS.length + 2),
    SETTLE_MS,
    1000,
  )
}

async function readCompacted({ bootstrap }: MixedCluster): Promise<string[]> {
  const flags = ['-e', '-q', '-X', 'check.crcs=true', '-f', '%o %T %k %s\n']
  return (await kcat(['-b', bootstrap, '-C', '-t', COMPACTED, ...flags])).trim().split('\n')
}
