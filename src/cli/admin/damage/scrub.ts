/** `ottla cluster scrub`: makes the brokers check their replicas now, and waits for the repairs. */

import { ascending, sum, unique } from '../../../base/lists.js'
import { registeredBrokers } from '../../../kafka-client/admin/registrations.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, shellWord } from '../../../kafka-client/failure.js'
import { choosePartitions, nameOf } from '../../../kafka-client/partitions.js'
import { nodesText, sentence } from '../../../runtime/text.js'
import { type Damage, giveUpCommand, obstacleText, offsetsText, type Repair } from '../../../tools/doctor/damage.js'
import type { AdminSession } from '../session.js'
import { counted, sizeText } from '../table.js'
import { type BrokerWatch, pollBrokers, watchBrokers } from './broker-watch.js'

export async function scrub(session: AdminSession, { topic }: { readonly topic?: string }): Promise<void> {
  const { client, terminal } = session
  const watches = await watchBrokers(client, await findNodes(client, topic), one => (topic ?? one.topic) === one.topic)
  await Promise.all(watches.map(watch => watch.send({ action: 'scrub', topic: topic ?? null })))
  const responding = () => watches.filter(({ failure }) => failure === null)
  let hasNoted = false
  await pollBrokers(watches, () => {
    terminal.progress(progressText(responding()))
    if (responding().some(({ status }) => status!.requested.isRunning)) return false
    // Repairs can take long. Print a note too, because progress lines appear only on a terminal.
    const repairing = watches.filter(watch => !watch.hasTriedRepairs).map(({ node }) => node)
    if (repairing.length > 0 && !hasNoted) terminal.note(`Waiting for repairs on ${nodesText(repairing)}.`)
    hasNoted ||= repairing.length > 0
    return repairing.length === 0
  })
  await Promise.all(watches.map(watch => watch.checkDirectories()))

  const nodes = responding().map(({ node }) => node)
  const checkedBytes = sum(responding().map(({ status }) => status!.requested.checkedBytes))
  const repairs = watches.flatMap(watch => watch.repairs)
  const unlistedRepairs = sum(watches.map(watch => watch.unlistedRepairs))
  const damaged = watches.flatMap(watch => watch.damaged)
  const unchecked = watches.flatMap(watch => watch.unchecked)
  const intact = damaged.length + unchecked.length === 0
  const losses = watches.flatMap(watch => watch.earlierLosses)
  const nothing = losses.length === 0 ? 'Found no damage.' : 'Found no other damage.'
  const verdict = repairs.length + unlistedRepairs === 0 ? nothing : 'All replicas are intact now.'
  const result = { intact, nodes, checkedBytes, repairs, unlistedRepairs, damaged, unchecked }
  await session.show({ ...result, ...(losses.length > 0 && { losses }) }, [
    ...(nodes.length > 0 ? [`Checked ${sizeText(checkedBytes)} on ${nodesText(nodes)}.`] : []),
    ...losses.map(one => `Before this scrub, node ${one.node} lost ${offsetsText(one.givenUp)} of ${nameOf(one)}.`),
    ...repairs.flatMap(repairLines),
    ...(unlistedRepairs > 0 ? [`The logs of the nodes name ${counted(unlistedRepairs, 'more repair')}.`] : []),
    ...damaged.flatMap(damage => damageLines(damage, session)),
    ...unchecked.map(({ message }) => `Not checked: ${message}`),
    ...(intact ? [verdict] : []),
  ])
  if (damaged.length > 0) throw new Failure(`damage remains in ${counted(damaged.length, 'replica')}`)
  if (!intact) throw new Failure(`the scrub is incomplete on ${nodesText(unique(unchecked.map(({ node }) => node)))}`)
}

/** Lists the brokers that may have replicas to check, even if they are down. Rejects if the topic does not exist. */
async function findNodes(client: Client, topic: string | undefined): Promise<number[]> {
  const nodes = (await choosePartitions(client, topic === undefined ? [] : [topic])).flatMap(one => one.replicas)
  if (topic === undefined) {
    // Include all brokers, because any broker may have replicas of topics that this user cannot see.
    nodes.push(...(await client.metadata([])).brokers.map(({ nodeId }) => nodeId))
    nodes.push(...(await registeredBrokers(client)).map(({ brokerId }) => brokerId))
  }
  return ascending(unique(nodes))
}

function progressText(watches: readonly BrokerWatch[]): string {
  const total = (count: (watch: BrokerWatch) => number) => sum(watches.map(count))
  const checked = sizeText(total(({ status }) => status!.requested.checkedBytes))
  const all = sizeText(total(({ status }) => status!.requested.totalBytes))
  const [damaged, repaired] = [total(watch => watch.damaged.length), total(watch => watch.repairs.length)]
  return `Checked ${checked} of ${all}; ${damaged} damaged, ${repaired} repaired`
}

function repairLines(repair: Repair): string[] {
  const { node, reason, ranges, sources, givenUp } = repair
  const what = ranges.length === 0 ? 'a file' : offsetsText(ranges)
  const from = sources.length === 0 ? '' : ` with records from ${nodesText(sources)}`
  const lost = givenUp.length === 0 ? '' : `, but gave up ${offsetsText(givenUp)}`
  return [`Node ${node} repaired ${what} of ${nameOf(repair)}${from}${lost}.`, `  Cause: ${sentence(reason)}`]
}

function damageLines(damage: Damage, session: AdminSession): string[] {
  const { node, reason, ranges, missing, unreachable } = damage
  const lines = [`Node ${node} has damage in ${offsetsText(ranges)} of ${nameOf(damage)}.`]
  lines.push(`  Cause: ${sentence(reason)}`)
  if (damage.obstacle !== '') lines.push(`  ${obstacleText(damage)}`)
  if (unreachable.length > 0) {
    lines.push(`  The records may be intact on ${nodesText(unreachable)}, which did not respond.`)
    lines.push('  The repair goes on by itself when a replica that has them is back.')
  } else if (missing.length > 0) {
    const command = [giveUpCommand(damage), ...session.connectionFlags.map(shellWord)].join(' ')
    lines.push(
      `  No replica has ${offsetsText(missing)} intact. To go on without these records, run:`,
      `    ${command}`,
    )
  }
  return lines
}
