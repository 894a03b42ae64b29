import { SeededRandom } from '../../../support/random.js'
import type { Step } from '../step.js'
import { ALL, group, owning, subscription, TOPIC } from './requests.js'

const ACTIONS = 60

/** Members of both protocols join, leave, commit and claim random partitions. One member always stays. */
export function randomSteps(seed: number): Step[] {
  const random = new SeededRandom(seed)
  const g = group(`cg-random-${seed}`)
  const some = () => ALL.filter(() => random.below(3) === 0)
  const joined = new Set<string>()
  const steps = [...g.prepare(), g.join('stays', { subscribedTopicNames: seed % 2 === 0 ? [] : [TOPIC] })]
  for (let count = 0; count < ACTIONS; count++) {
    const id = random.pick(['a', 'b', 'c', 'classic'])
    const epoch = `$epoch-${id}`
    const save = { save: { [`epoch-${id}`]: id === 'classic' ? '/generationId' : '/memberEpoch' } }
    const join = () => (id === 'classic' ? g.classicJoin(id, subscription(some()), save) : g.join(id, {}, save))
    // With a tie between two assignors, Kafka raises the group epoch at every heartbeat.
    const changes = [{}, owning(some()), owning([]), { serverAssignor: seed > 2 ? 'range' : 'uniform' }]
    const change = random.pick([...changes, ...changes, { subscribedTopicNames: random.pick([[], [TOPIC]]) }])
    const action = joined.has(id) ? random.below(10) : 0
    joined.add(id)
    if (action === 0) steps.push(join())
    else if (action === 1) steps.push(g.commit(id, random.below(8), [random.pick(ALL)]), g.describe())
    else if (action === 2) {
      joined.delete(id)
      steps.push(g.beat(id, -1), g.join('stays', { subscribedTopicNames: null, subscribedTopicRegex: '' }))
    } else if (id === 'classic') steps.push(g.classicBeat(id, epoch), action < 7 ? join() : g.classicSync(id, epoch))
    else steps.push(g.beat(id, epoch, change, save))
  }
  const members = ['stays', ...joined].map(memberId => ({ memberId }))
  return [...steps, g.describe(), g.classicLeave(...members), g.delete()]
}
