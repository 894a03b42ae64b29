/**
 * `ottla cluster give-up-damaged`: lists the records that are damaged on every replica, and then drops them. If one
 * flipped bit would explain the damage, the command offers to flip it instead.
 */

import { GUESSES_TAG, type ScrubRequest } from '#protocol/ottla/scrub-tag.js'
import { ascending, unique } from '../../../base/lists.js'
import { Failure } from '../../../kafka-client/failure.js'
import { getPartitions, nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import { covers } from '../../../repair/offset-ranges.js'
import { nodesText, printable, sentence } from '../../../runtime/text.js'
import { mergeRanges, obstacleText, offsetsText } from '../../../tools/doctor/damage.js'
import type { AdminSession } from '../session.js'
import { type BrokerWatch, pollBrokers, watchBrokers } from './broker-watch.js'

interface Options extends TopicPartition {
  readonly flipBit?: boolean
  readonly ignoreUnreachable?: boolean
  readonly yes?: boolean
}

export async function giveUpDamaged(session: AdminSession, options: Options): Promise<void> {
  const { topic, partition } = options
  const name = nameOf(options)
  const [info] = await getPartitions(session.client, [topic], [partition])
  const watches = await watchBrokers(session.client, ascending(info!.replicas), one => nameOf(one) === name)
  const loss = await readLoss(session, watches, options)
  const { ranges, unreachable } = loss
  // Only one replica applies its guesses. The others then copy the result, so all get the same records.
  const guesser = watches.find(watch => watch.guesses.length > 0 && watch.damaged[0]?.missing.length)
  const guesses = guesser?.guesses ?? []
  const plan = { topic, partition, ...loss, guesses, repairs: [] }
  if (ranges.length === 0) {
    const gaps = watches.flatMap(watch => watch.unchecked).map(({ message }) => message)
    if (unreachable.length > 0) gaps.push('Run this again when all replicas respond.')
    if (gaps.length > 0) throw new Failure(`cannot tell whether ${name} has lost records. ${gaps.join(' ')}`)
    return session.show(plan, [`No replica of ${name} reports records that cannot be repaired.`])
  }

  const lines = [
    `No replica${unreachable.length > 0 ? ' that responds' : ''} has ${offsetsText(ranges)} of ${name} intact.`,
    ...loss.damaged.map(({ node, reason }) => `  Node ${node}: ${sentence(reason)}`),
    ...(unreachable.length > 0 ? [`The records may be intact on ${nodesText(unreachable)}.`] : []),
    ...(guesser === undefined ? [] : offerLines(guesser, options)),
  ]
  if (unreachable.length > 0 && !options.ignoreUnreachable) {
    await session.show(plan, lines)
    throw new Failure(`nothing was changed: bring ${nodesText(unreachable)} back, or add --ignore-unreachable`)
  }
  if (options.flipBit && guesser === undefined)
    throw new Failure(`nothing was changed: no single bit explains the damage of ${name}`)
  const action = options.flipBit ? `change ${name} on a guess` : `give up ${offsetsText(ranges)} of ${name} for good`
  if (!(await session.confirm(action, plan, lines))) return
  // The user may have taken long to confirm. Check that no further replica has become unreachable meanwhile, because it
  // may have the records.
  if ((await readLoss(session, watches, options)).unreachable.some(node => !unreachable.includes(node))) {
    throw new Failure(`nothing was changed: a replica of ${name} has stopped responding meanwhile`)
  }

  if (options.flipBit) {
    const place = { topic, partition }
    await guesser!.send({ action: 'guess', ...place, unreachable }, GUESSES_TAG.write({ guesses }))
    // The broker reports missing offsets, unreachable replicas or an obstacle only after its next attempt has ended.
    await pollBrokers([guesser!], () => guesser!.hasTriedRepairs, place)
    const isFlipped = guesser!.failure === null && !guesser!.guesses.some(({ id }) => id === guesses[0]!.id)
    const done = isFlipped ? [`Flipped on node ${guesser!.node}. Check these records, because they are a guess.`] : []
    await session.show({ ...plan, repairs: guesser!.repairs }, [...(options.yes ? lines : []), ...done])
    return expectRepaired([guesser!], name)
  }

  const targets = watches.filter(watch => watch.failure === null && watch.damaged.length > 0)
  await Promise.all(targets.map(watch => watch.send({ action: 'give-up', topic, partition, ranges, unreachable })))
  session.terminal.progress(`Waiting for the repair of ${name}`)
  await pollBrokers(targets, () => targets.every(watch => hasEnded(watch, loss)))
  const repairs = watches.flatMap(watch => watch.repairs)
  const repaired = targets.filter(watch => watch.damaged.length === 0).map(({ node }) => node)
  const done = `Gave up ${offsetsText(ranges)} of ${name} on ${nodesText(repaired)}.`
  const result = repaired.length === 0 ? [] : [done, ...adviceLines(session, topic)]
  // With --yes, `confirm` has not printed the loss, so print it with the result.
  await session.show({ ...plan, repairs }, [...(options.yes ? lines : []), ...result])
  expectRepaired(targets, name)
}

function offerLines({ node, guesses }: BrokerWatch, { flipBit }: Options): string[] {
  const hidden = ['To see the records, you need the Read ACL on the topic.']
  return [
    ...guesses.flatMap(({ id, changes }) => [
      `Node ${node} can flip ${printable(id)}, which makes that batch valid:`,
      ...(changes.length > 0 ? changes : hidden).map(line => `  ${printable(line)}`),
    ]),
    'This is a guess. If several bits are damaged, consumers would get wrong records with a valid checksum.',
    ...(flipBit ? [] : ['To keep the records and apply the guess, run this command with --flip-bit.']),
  ]
}

function expectRepaired(targets: readonly BrokerWatch[], name: string): void {
  const unfinished = targets.find(watch => watch.damaged.length > 0)
  if (unfinished === undefined) return
  const [damage] = unfinished.damaged
  const other = `Node ${unfinished.node} has found more damage, or a replica has stopped responding.`
  const cause = unfinished.failure?.message ?? (damage!.obstacle === '' ? other : obstacleText(damage!))
  throw new Failure(`${name} may still be damaged. ${cause} Run this command again`)
}

/** Waits until each damaged replica has tried to repair itself, and returns the offsets that are still missing. */
async function readLoss({ terminal }: AdminSession, watches: readonly BrokerWatch[], { topic, partition }: Options) {
  terminal.progress('Waiting for repairs')
  await pollBrokers(watches, () => watches.every(watch => watch.hasTriedRepairs), { topic, partition })
  const damaged = watches.flatMap(watch => (watch.failure === null ? watch.damaged : []))
  // A broker that does not support scrubbing can still serve records for a repair, so we do not count it as
  // unreachable. If a damaged replica cannot reach that broker, the replica reports this in `unreachable`.
  const silent = watches.filter(({ failure }) => failure !== null && failure.reason !== 'unsupported')
  const unreachable = ascending(unique([...damaged.flatMap(one => one.unreachable), ...silent.map(({ node }) => node)]))
  return { ranges: mergeRanges(damaged.flatMap(({ missing }) => missing)), unreachable, damaged }
}

/**
 * Whether we can stop waiting for a broker: its replica is repaired, the broker has failed, or it reports missing
 * offsets or unreachable replicas beyond those that the user agreed to give up.
 */
function hasEnded({ failure, damaged: [damage] }: BrokerWatch, givenUp: Pick<ScrubRequest, 'ranges' | 'unreachable'>) {
  if (failure !== null || damage === undefined || damage.obstacle !== '') return true
  const isOtherSilent = damage.unreachable.some(node => !givenUp.unreachable.includes(node))
  return isOtherSilent || !damage.missing.every(range => covers(givenUp.ranges, range))
}

function adviceLines(session: AdminSession, topic: string): string[] {
  return [
    'The damaged files are set aside on these nodes: see `ottla set-aside list`.',
    'Consume, backup and mirror report these offsets as a gap, unless you add --allow-gaps to those commands.',
    'A transaction that was open there is aborted if its outcome is unknown. To check that none hangs, run:',
    `  ${session.formatCommand('transactions', 'hanging', topic)}`,
  ]
}
