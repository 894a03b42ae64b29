import { readFileSync } from 'node:fs'
import type { TestNode } from '../../harness/node.js'

/** Harmless errors in Kafka's log. */
const ALLOWED = [
  // A reassignment added a replica to this broker.
  /Expected partition \S+ with topic id \S+ to exist, but it was missing. Creating/,
  // The controller got a request before it became active.
  /ControllerApis .* Unexpected error handling request.*\n.*NotControllerException/,
  // The last voter has no successor when it stops.
  /Graceful shutdown of RaftClient failed/,
  // A replica has just moved to another directory.
  /AssignmentsManager .*unexpected callback exception\n.*NullPointerException.*ReplicaAlterLogDirsThread/,
  // Too few replicas are in sync while a node is down. The client tries again.
  /ReplicaManager .*Error processing append operation.*\n.*NotEnoughReplicasException/,
  /Exceptionally slow controller event|controller event queue overloaded/,
]
/** Errors that are harmless if the retry succeeds, which another line then shows. */
const PASSING = [
  // The controller found no leader to register with for five seconds.
  {
    error: /ControllerRegistrationManager .*channel manager timed out before sending the request/,
    after: /ControllerRegistrationManager .*Our registration has been persisted/,
  },
  // A broker uses the epoch of its old registration until it has replayed the new one.
  {
    error: /AssignmentsManager .*global error: Response-level error: STALE_BROKER_EPOCH. Retrying/,
    after: /BrokerLifecycleManager .*The broker has caught up/,
  },
]
const SHOWN_MAX = 5
const LINE_CHARS_MAX = 600

/** Returns unexpected errors in the log of a node. */
export function complaintsOf(node: Pick<TestNode, 'name' | 'kind' | 'logFile'>): string[] {
  const lines = readFileSync(node.logFile, 'utf8').split('\n')
  if (node.kind === 'kafka' && !lines.some(line => line.includes(' INFO ')))
    return [`${node.name}: Kafka has logged nothing, so its errors would be hidden`]
  const isError = node.kind === 'kafka' ? / (ERROR|FATAL) / : /^\[[\d:.]+\] (ERROR|FATAL):/
  const found = lines.filter((line, index) => {
    // The exception is on the next line.
    const whole = `${line}\n${lines[index + 1] ?? ''}`
    const passing = PASSING.find(({ error }) => error.test(line))
    if (passing !== undefined) return !lines.slice(index).some(later => passing.after.test(later))
    return isError.test(line) && !ALLOWED.some(allowed => allowed.test(whole))
  })
  return found.slice(0, SHOWN_MAX).map(line => `${node.name}: ${line.slice(0, LINE_CHARS_MAX)}`)
}
