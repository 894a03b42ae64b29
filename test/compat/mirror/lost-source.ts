import assert from 'node:assert/strict'
import type { Promotion } from '#src/tools/mirror/types.js'
import { OUTPUT } from '../backup/ledger.js'
import { withoutNode } from '../three-nodes.js'
import {
  continueOnTarget,
  type Progress,
  runOnSource,
  untilProgressArrives,
  untilPurgeArrives,
  WHOLE_TOPICS,
} from './applications.js'
import type { ClusterPair } from './cluster-pair.js'
import { checkFiles } from './files.js'

/** Kills Kafka in the middle of transactions, and promotes. If Kafka has several brokers, leaders are killed first. */
export async function lostSource(pair: ClusterPair): Promise<void> {
  let progress!: Progress
  let promotion!: Promotion
  await runOnSource(pair, async ledger => {
    const goOn = async () => {
      progress = await untilProgressArrives(pair, ledger)
    }
    await pair.step('the mirror follows transactions, groups and the purges of Kafka Streams', async () => {
      pair.startMirror()
      await goOn()
      await untilPurgeArrives(pair)
    })
    await pair.step('the mirror is killed, and a new one continues', async () => {
      await pair.mirror.ended(0)
      pair.startMirror()
      await goOn()
    })
    for (const side of pair.source.nodes.length > 1 ? (['source', 'target'] as const) : []) {
      await pair.step(`a leader of the ${side} is killed, and the mirror continues`, async () => {
        await withoutNode(pair[side], (await pair[side].partitions(OUTPUT))[0]!.leader, goOn)
        await pair[side].untilInSync(WHOLE_TOPICS, 3)
        await goOn()
      })
    }
    await pair.step('the status has no problem', () => pair.untilFollowing())
    await pair.killSource()
  })
  await pair.step('Kafka is killed, and the promotion says what may be missing', async () => {
    promotion = await pair.promote()
    assert.equal(promotion.isCaughtUp, false)
    assert.notDeepEqual(promotion.missing, [])
    assert.ok(promotion.hasExactOffsets)
  })
  await continueOnTarget(pair, progress)
  await checkFiles(pair, promotion, false)
}
