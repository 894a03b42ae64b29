import { pause } from '#src/runtime/node/real-time.js'
import { Backlog } from './backlog.js'
import { type Setting, withDeployments } from './deployment.js'
import { measureInTurn, type Readings, requireFreeSpace } from './rounds.js'

/** Records per second of the producers. Almost every record is a request, and the nodes must have time left. */
const RATE = 250

/** Measures a catch-up alone, because producers would add to its CPU time, and then producers beside catch-ups. */
export async function measureCatchUps(setting: Setting): Promise<void> {
  const { names, rounds, seconds, backlogMib } = setting
  const works = [
    { name: 'cold follower alone', hasProducers: false, run: replicate },
    { name: 'producers without a catch-up', hasProducers: true, run: () => pause((seconds * 1000) / 2).then(() => []) },
    { name: 'producers beside a cold consumer', hasProducers: true, run: consume },
    { name: 'producers beside a cold follower', hasProducers: true, run: replicate },
  ].filter(({ name }) => setting.isWanted(name))
  if (works.length === 0) return
  // Each round leaves a copy for a minute.
  requireFreeSpace(names.length * backlogMib * (2 + 2 * rounds))
  await withDeployments(setting, setting.hasTlsCatchUp, async deployments => {
    const backlogs = deployments.map(deployment => new Backlog(deployment, setting.load))
    for (const backlog of backlogs) {
      const { live, warmMs } = backlog.deployment
      await live.produceDuring(RATE, async () => {
        const warmAt = performance.now() + warmMs
        await backlog.fill(backlogMib)
        for (const run of new Set(works.map(work => work.run))) await backlog.whileCold(() => run(backlog))
        await pause(Math.max(0, warmAt - performance.now()))
      })
    }
    for (const { name, hasProducers, run } of works) {
      const measure = (backlog: Backlog) =>
        backlog.whileCold(() => (hasProducers ? measureProducers(backlog, run) : run(backlog)))
      setting.report(await measureInTurn(name, backlogs, rounds, measure))
    }
  })
}

const replicate = (backlog: Backlog) => backlog.replicate()
const consume = (backlog: Backlog) => backlog.consume()

/** Also reports the speed of the catch-up, because a slower one disturbs the producers less. */
async function measureProducers(backlog: Backlog, catchUp: (backlog: Backlog) => Promise<Readings>): Promise<Readings> {
  let rates: Readings = []
  const { p99Ms } = await backlog.deployment.live.produceDuring(RATE, async () => {
    rates = await catchUp(backlog)
  })
  return [['p99', 'ms', p99Ms], ...rates.filter(([, unit]) => unit === 'MiB/s')]
}
