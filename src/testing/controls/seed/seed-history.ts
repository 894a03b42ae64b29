import { createHash } from 'node:crypto'
import { ErrorCode } from '#protocol/errors.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { batches } from '../../../base/lists.js'
import type { Place } from '../../../base/place.js'
import { OPERATIONS } from '../../../config/alter.js'
import { USER_RECORDS_MAX } from '../../../controller/command.js'
import { SEED_MARKS, seedMarksOf, UNMARKED_PAST } from '../../../metadata/seed-marks.js'
import { addressText } from '../../../runtime/host-addresses.js'
import { shellWord } from '../../../runtime/text.js'
import type { Operation } from '../data/operation.js'

export const DELETED = 'not created, because it may have been deleted on purpose'
/** Each report searches the file for its line, so thousands of them would delay the start. */
const REPORTS_MAX = 100

/** Names an entry of a seed in the cluster's marks. This is a stored format. `identity` must contain no secret. */
export function markOf(
  kind: 'acl' | 'user' | 'config' | 'quota' | 'schema' | 'records',
  ...identity: unknown[]
): string {
  return `${kind}:${createHash('sha256').update(JSON.stringify(identity)).digest('base64url').slice(0, 22)}`
}

/**
 * Knows which entries a seed has had before, and reports where the cluster differs from the seed. An entry is marked
 * after its creation, so that a start after a crash creates the rest.
 */
export class SeedHistory {
  readonly differences: string[] = []
  readonly #operation: Operation
  /** False if the active controller stores no marks, because it runs Kafka or an older version. */
  #isStored = true

  constructor(operation: Operation) {
    this.#operation = operation
  }

  async open(): Promise<void> {
    await this.#store([], '')
  }

  /** Whether a seed has had this entry before, or may have. If so, an operator may have deleted it. */
  has(mark: string): boolean {
    const marks = seedMarksOf(this.#operation.image)
    return marks.has(mark) || marks.get(UNMARKED_PAST) === 'true' || !this.#isStored
  }

  async add(marks: readonly string[]): Promise<void> {
    const stored = seedMarksOf(this.#operation.image)
    const added = marks.filter(mark => !stored.has(mark))
    for (const some of batches(added, USER_RECORDS_MAX)) await this.#store(some, '')
  }

  /** Call this when all entries of the seed are marked. From then on, an entry without a mark is known to be new. */
  async finish(): Promise<void> {
    if (seedMarksOf(this.#operation.image).get(UNMARKED_PAST) === 'true') await this.#store([UNMARKED_PAST], 'false')
  }

  /** Logs what was not applied, with the `ottla` command that applies it. `when` introduces the command. */
  report(place: Place, difference: string, command: readonly string[], when = 'To apply the seed, run'): void {
    if (this.differences.length > REPORTS_MAX) return
    const listener = this.#operation.node.listeners.find(({ kind }) => kind === 'broker')
    const address = listener === undefined || command.includes('--registry') ? [] : ['-b', addressText(listener)]
    const line =
      this.differences.length === REPORTS_MAX
        ? 'the seed has more differences: `ottla apply --dry-run` lists them all'
        : place.describe(`${difference}. ${when}: ottla ${[...command, ...address].map(shellWord).join(' ')}`)
    this.differences.push(line)
    warn(this.#operation, line)
  }

  #store(names: readonly string[], value: string): Promise<void> {
    const operation = this.#operation
    const configs = names.map(name => ({ name, value, configOperation: OPERATIONS.set }))
    const request = { resources: [{ ...SEED_MARKS, configs }], validateOnly: names.length === 0 }
    operation.restartTimeout()
    return operation.retry(async () => {
      const result = (await operation.callController(IncrementalAlterConfigs, request)).responses[0]!
      if (result.errorCode === ErrorCode.INVALID_REQUEST) this.#isStored = false
      else operation.expect(result, 'the marks of the seed')
    })
  }
}

export function warn({ node }: Operation, message: string): void {
  node.parts!.ports.logger.child({ component: 'seed' }).warn({}, message)
}
