import { Readable, Writable } from 'node:stream'
import { ErrorCode } from '#protocol/errors.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { SCRUB_REQUEST_TAG, SCRUB_STATUS_TAG, type ScrubRequest, type ScrubStatus } from '#protocol/ottla/scrub-tag.js'
import { AdminSession, reportFailure } from '#src/cli/admin/session.js'
import { Terminal } from '#src/cli/admin/terminal.js'
import { resolveTarget } from '#src/cli/connection/target.js'
import { keepProcessAlive } from '#src/runtime/node/real-time.js'
import { scrubStatus } from '../../../../support/fixtures/scrub-status.js'
import { AnsweringNetwork, answerer } from '../../../../support/network/answering-network.js'

/** One scripted response: a scrub status, an error code, or the name of a special behaviour. */
type Step = ScrubStatus | number | 'kafka' | 'hang' | 'offline'
/** The responses of a broker, in order. The last one repeats. A broker without responses is fenced. */
type Script = readonly Step[]

/**
 * Runs a command against simulated brokers with the ids 1, 2 and so on.
 * The first three have replicas of `orders-0`.
 */
export async function runScripted<Options extends object>(
  task: (session: AdminSession, options: Options) => Promise<void>,
  options: Options & { readonly json?: boolean; readonly dryRun?: boolean },
  ...scripts: readonly Script[]
) {
  const network = new AnsweringNetwork()
  const changes: (ScrubRequest & { readonly node: number })[] = []
  const brokers = scripts.map((_, at) => ({ nodeId: at + 1, brokerId: at + 1, host: 'broker.invalid', port: at + 1 }))
  const running = brokers.filter((_, at) => scripts[at]!.length > 0)
  const replicaNodes = brokers.slice(0, 3).map(({ nodeId }) => nodeId)
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, leaderId: 1, replicaNodes, isrNodes: [1] }] }]
  for (const { nodeId } of running) {
    const steps = [...scripts[nodeId - 1]!]
    network.serve(
      nodeId,
      answerer(Metadata, () => ({ brokers: running, topics }) as never),
      answerer(DescribeCluster, () => ({ clusterId: 'c', brokers }) as never),
      answerer(DescribeLogDirs, message => {
        const request = SCRUB_REQUEST_TAG.read(message)
        const errorCode = steps[0] === 'offline' ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.NONE
        if (request === null) return { results: [{ errorCode, logDir: '/data', topics: [] }] }
        if (request.action !== 'status') changes.push({ node: nodeId, ...request })
        return responseOf(steps.length > 1 ? steps.shift()! : steps[0]!)
      }),
    )
  }

  const output = { stdout: '', stderr: '' }
  const stream = (name: keyof typeof output) =>
    new Writable({
      write(chunk, _encoding, done) {
        output[name] += chunk
        done()
      },
    })
  const terminal = new Terminal({ stdin: Readable.from([]), stdout: stream('stdout'), stderr: stream('stderr') })
  const timeout = scripts.flat().includes('hang') ? 300 : 30_000
  const target = await resolveTarget({ bootstrapServer: 'broker.invalid:1' }, { OTTLA_PROFILE: '' }, timeout)
  const settings = { ...target.settings, network }
  const session = new AdminSession({ ...target, settings }, terminal, { ...options, timeout })
  // Keep the process alive until requests time out. The simulated network has no socket that would do so.
  const release = keepProcessAlive()
  const status = await task(session, options).then(
    () => 0,
    error => reportFailure(terminal, error),
  )
  session.close()
  release()
  return { status, ...output, lines: output.stdout.split('\n').slice(0, -1), changes }
}

function responseOf(step: Step) {
  if (step === 'hang') return null
  if (step === 'kafka') return { results: [] }
  if (typeof step === 'number') return { errorCode: step, results: [] }
  return { results: [], ...SCRUB_STATUS_TAG.write(step === 'offline' ? scrubStatus() : step) }
}
