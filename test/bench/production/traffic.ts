import { pause } from '#src/runtime/node/real-time.js'
import { type Deployment, type Setting, withDeployments } from './deployment.js'
import { measureInTurn, type Readings, requireFreeSpace } from './rounds.js'

const GROUPS = 2
const UNLIMITED = 0
/** Each round follows this much of the same traffic, because the nodes were idle during the other cluster's turn. */
const RUN_IN_MS = 1000
/** An estimate of what three nodes write at full speed. */
const WRITTEN_MIB_PER_SECOND = 200

/** Measures producers and two groups over TLS, at full speed and at a fixed rate. */
export async function measureTraffic(setting: Setting): Promise<void> {
  const { names, rounds, seconds, warmSeconds } = setting
  const works = [
    { name: 'TLS traffic at full speed', rate: UNLIMITED },
    { name: `TLS traffic paced at ${setting.rate.toLocaleString('en')} records/s`, rate: setting.rate },
  ].filter(({ name }) => setting.isWanted(name))
  if (works.length === 0) return
  requireFreeSpace((warmSeconds + names.length * rounds * seconds) * WRITTEN_MIB_PER_SECOND)
  await withDeployments(setting, true, async deployments => {
    await Promise.all(deployments.map(({ live }) => live.joinGroups(GROUPS)))
    for (const { live, warmMs } of deployments) {
      for (const { rate } of [...works].reverse()) await live.produceDuring(rate, () => pause(warmMs / works.length))
    }
    for (const { name, rate } of works) {
      setting.report(
        await measureInTurn(name, deployments, rounds, deployment => measureRound(deployment, rate, seconds)),
      )
    }
  })
}

async function measureRound(deployment: Deployment, rate: number, roundSeconds: number): Promise<Readings> {
  await deployment.live.produceDuring(rate, () => pause(RUN_IN_MS))
  const before = deployment.cpuSeconds()
  const { records, seconds, p99Ms } = await deployment.live.produceDuring(rate, () => pause(roundSeconds * 1000))
  // At full speed, latency only shows the size of the producers' buffers.
  return [
    ['per CPU second of all nodes', '1,000 records', records / 1000 / (deployment.cpuSeconds() - before)],
    rate === UNLIMITED
      ? ['throughput', '1,000 records/s', records / 1000 / seconds]
      : ['p99 of producers', 'ms', p99Ms],
  ]
}
