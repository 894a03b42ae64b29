import { loadBalancer } from '#src/broker/controller/balancer-switch.js'
import { loadTiering } from '#src/broker/tiering/tiering-switch.js'
import { PeerError } from '#src/peers/peer.js'
import { BalanceRun } from './balance.js'
import { findMisplaced, throttledMovesMs } from './checkers/directories.js'
import { Violation } from './checkers/history.js'
import { findOtherImage } from './checkers/images.js'
import { SimAdmin } from './client/admin.js'
import type { ClusterClient } from './client/cluster-client.js'
import { createTopic } from './client/create-topic.js'
import { GroupMember } from './client/group-member.js'
import { SimMover } from './client/mover.js'
import { SimProducer } from './client/producer.js'
import { readAll, SimReader } from './client/reader.js'
import { VoterKeeper } from './client/voters.js'
import type { Coverage } from './coverage.js'
import { BadSector } from './damage/bad-sector.js'
import type { Faulty } from './damage/plan.js'
import { TABLE } from './damage/table.js'
import { FaultInjector } from './faults.js'
import { DEAD_LETTER_TOPIC, type GroupKind } from './group-plan.js'
import { GroupRun } from './groups.js'
import type { IoChoice } from './io-plan.js'
import { runWorld, startNodes } from './life-cycle.js'
import { drawMovesPlan } from './moves/plan.js'
import { MovesRun } from './moves/run.js'
import { drawMistake, type Mistake } from './operator/mistakes.js'
import { Operator } from './operator/operator.js'
import { drawPlan, type Plan } from './plan.js'
import { drawSickPlan } from './sick/plan.js'
import { SickRun } from './sick/run.js'
import { StallDrill } from './stall-drill.js'
import { TieredRun } from './tiered.js'
import { TransactionRun } from './transactions.js'
import { World } from './world.js'

export interface RunOptions {
  /** Called with each line of the trace. */
  readonly echo?: (line: string) => void
  readonly debug?: boolean
  /** Called with every file of every node if the run fails. */
  readonly dump?: (path: string, content: Buffer) => void
  readonly nodes?: number | null
  /** Replaces the faults that the seed draws. */
  readonly faults?: readonly string[] | null
  /** Number of log directories per node. */
  readonly directories?: number | null
  /** Whether clients use transactions. By default, every second seed does. */
  readonly transactions?: boolean | null
  /** The kinds of groups besides classic ones. By default, every fourth seed has all. */
  readonly groups?: readonly GroupKind[] | null
  /** The I/O modes of the nodes. By default, the seed draws one for each. */
  readonly io?: IoChoice
  /** Whether the run ends with a stall drill. By default, a third of the seeds do. */
  readonly drill?: boolean | null
  /** Whether nodes come, go and fill under automatic balancing. By default, every eighth seed has that. */
  readonly balance?: boolean | null
  /** Whether the topics are tiered. By default, a quarter of the seeds have that. */
  readonly tiered?: boolean | null
  /**
   * Whether the run damages files and moves clocks by years. By default, half of the seeds do.
   */
  readonly damage?: boolean | Faulty | null
  /** Whether sick brokers are demoted. By default, they are in seven of eight seeds. */
  readonly demotion?: boolean | null
  /** Whether the nodes sync each write, as with default configs. By default, four of five seeds do. */
  readonly sync?: boolean | null
  /** Whether the nodes validate batches on simulated threads. By default, four of five seeds do. */
  readonly threads?: boolean | null
  /** The name of the operator's mistake, or 'no'. By default, most seeds draw one. */
  readonly mistake?: string | null
  /** Makes this a run with one lasting fault or with hiccups: the name of one, or 'yes' to let the seed choose. */
  readonly sick?: string | null
  /** Makes this a run with planned leader moves, and without faults. */
  readonly moves?: boolean | null
  /** Duration of the fault phase instead of the seed's, ms. */
  readonly safetyMs?: number
}

export interface RunResult {
  readonly seed: number
  readonly failure: Error | null
  /** Equal for two runs of one seed. */
  readonly hash: string
  readonly events: number
  readonly virtualMs: number
  readonly coverage: Coverage
  readonly tail: readonly string[]
  readonly acknowledged: number
  readonly read: number
  readonly commits: number
}

/** Time limit for progress after the faults have ended, ms. */
const LIVENESS_MS = 90_000
const TAIL_LINES = 60

/** Runs one seed. Never rejects: the result contains the failure. */
export async function runSeed(seed: number, options: RunOptions = {}): Promise<RunResult> {
  if (options.moves) return runPlan(seed, drawMovesPlan(seed, options), options, world => new MovesRun(world))
  if (options.sick) {
    const plan = drawSickPlan(seed, options.sick, options)
    return runPlan(seed, plan, options, world => new SickRun(world, plan))
  }
  const { nodes = null, faults = null, directories = null, transactions = null, groups = null } = options
  const { io = 'mixed', drill = null, balance = null, tiered = null, damage = null, demotion = null } = options
  const features = { transactions, groups, drill, balance, tiered, damage, demotion, sync: options.sync ?? null }
  const drawn = drawPlan(seed, { nodes, faults, directories, io, ...features })
  const mistake = drawMistake(seed, drawn, options.mistake ?? null)
  // A shorter time of faults makes up for a mistake that follows them.
  const safetyMs = mistake === null || mistake.isDuringFaults ? drawn.safetyMs : Math.floor(drawn.safetyMs * 0.6)
  const plan = {
    ...drawn,
    safetyMs: options.safetyMs ?? safetyMs,
    hasValidationPool: options.threads ?? seed % 5 !== 0,
  }
  // Nodes load it at first use, which would take real time.
  if (plan.assignedGroups !== null) await import('re2js')
  if (plan.balance !== null) await loadBalancer()
  if (plan.tiered !== null) await loadTiering()
  return runPlan(seed, plan, options, world => new Phases(world, mistake))
}

async function runPlan(
  seed: number,
  plan: Plan,
  options: RunOptions,
  createPhases: (world: World) => { run(): Promise<void> },
): Promise<RunResult> {
  const world = new World(seed, plan, options.debug === true)
  if (options.echo !== undefined) world.scheduler.echo = options.echo
  await runWorld(world, () => createPhases(world), { dump: options.dump })
  const { scheduler, coverage, history } = world
  return {
    seed,
    failure: world.failure,
    hash: scheduler.hash,
    events: scheduler.events,
    virtualMs: scheduler.now,
    coverage,
    tail: scheduler.tail(TAIL_LINES),
    acknowledged: history.acknowledged,
    read: history.read,
    commits: history.commits,
  }
}

/** The phases of a run. */
class Phases {
  readonly #world: World
  readonly #producers: SimProducer[] = []
  readonly #members: GroupMember[] = []
  readonly #running: Promise<void>[] = []
  readonly #transactions: TransactionRun | null
  readonly #groups: GroupRun | null
  readonly #balance: BalanceRun | null
  #operator!: Operator
  readonly #mistake: Mistake | null
  #tiered: TieredRun | null = null
  #director!: ClusterClient
  #admin: SimAdmin | null = null
  #areClientsOver = false

  constructor(world: World, mistake: Mistake | null) {
    this.#world = world
    this.#mistake = mistake
    const { transactions, assignedGroups, balance } = world.plan
    this.#balance = balance === null ? null : new BalanceRun(world, balance)
    this.#groups = assignedGroups === null ? null : new GroupRun(world, assignedGroups)
    this.#transactions = transactions === null ? null : new TransactionRun(world, transactions)
  }

  async run(): Promise<void> {
    const world = this.#world
    const { plan } = world
    startNodes(world, this.#mistake !== null)
    const director = world.client('director')
    this.#director = director
    this.#operator = new Operator(world)
    let endEarly = (): void => {}
    const whole = world.spawn(director.process, async () => {
      for (const topic of plan.topics) await createTopic(world, director, topic)
      if (plan.assignedGroups?.hasDeadLetters) {
        const configs = [{ name: 'errors.deadletterqueue.group.enable', value: 'true' }]
        await createTopic(world, director, { ...plan.topics[0]!, name: DEAD_LETTER_TOPIC, partitions: 1, configs })
      }
      if (plan.damage?.hasTable) {
        world.logs.compactedTopics.add(TABLE.name)
        await createTopic(world, director, {
          ...TABLE,
          replicationFactor: Math.min(plan.nodes, TABLE.replicationFactor),
        })
      }
      await this.#groups?.configure(director)
      if (plan.tiered !== null) this.#tiered = new TieredRun(world, plan.tiered, world.bucket!)
      const hosts = this.#startClients()
      const faults = new FaultInjector(world, hosts)
      world.note('sim', `faults for ${plan.safetyMs} ms`)
      faults.start()
      this.#balance?.start()
      const mistake = this.#mistakeDuringFaults()
      await director.clock.sleep(plan.safetyMs)
      faults.heal()
      world.isHealed = true
      world.note('sim', 'the faults have ended')
      // Clients cannot make progress if the damage needs a person. So such a run ends before their time is up.
      world.scheduler.after(LIVENESS_MS - 5000, null, 'boundary', () => {
        if (world.boundary.needsPerson()) endEarly()
      })
      await mistake
      void world.spawn(director.process, () => this.#operator.electMissingLeaders())
      await this.#balance?.settle(director)
      await this.#liveness()
      await this.#balance?.finish(director)
      await this.#mistakeAfterFaults()
      this.#areClientsOver = true
      await Promise.all(this.#running)
      world.note('sim', 'final checks')
      await this.#finalChecks()
      await world.journals.expectRemoval(director.clock)
      await this.#drill()
      if (plan.damage !== null && world.nodes.length === 1) await new BadSector(world, director).run()
      if (world.nodes.some(({ ioMode }) => ioMode === 'queued')) world.coverage.countCombination()
      director.close()
    })
    await new Promise<void>(resolve => {
      endEarly = resolve
      void whole.then(resolve)
    })
  }

  async #mistakeDuringFaults(): Promise<void> {
    if (!this.#mistake?.isDuringFaults) return
    await this.#operator.pause(this.#world.plan.safetyMs / 3)
    await this.#make(this.#mistake).catch(error => this.#world.fail(error))
  }

  async #mistakeAfterFaults(): Promise<void> {
    if (this.#mistake === null || this.#mistake.isDuringFaults) return
    const operator = this.#operator
    this.#world.isOperatorAtWork = true
    await operator.waitUntil('the administrator has paused', () => !this.#admin?.isBusy)
    await operator.repair()
    await this.#expectRepairs()
    await this.#make(this.#mistake)
    await operator.repair()
    await this.#liveness()
  }

  /**
   * Waits until all damage is repaired, and fails the run if that takes too long. Call it before an operator's mistake,
   * which may destroy the disk with the last intact copy of a record.
   */
  async #expectRepairs(): Promise<void> {
    const { clock } = this.#director
    for (const deadline = clock.now() + LIVENESS_MS; ; await clock.sleep(500)) {
      const problem = this.#world.damage.findDamage()
      if (problem === null) return
      if (clock.now() > deadline) throw new Violation(`${LIVENESS_MS} ms after the faults had ended, ${problem}`)
    }
  }

  async #make({ name, make }: Mistake): Promise<void> {
    this.#world.note('operator', `mistake: ${name}`)
    this.#world.coverage.count(`mistake: ${name}`)
    this.#operator.isMistaken = true
    await make(this.#operator)
    this.#operator.isMistaken = false
  }

  /** Starts the clients and returns their host names. */
  #startClients(): string[] {
    const world = this.#world
    const { plan } = world
    const hosts: string[] = []
    const isOver = () => this.#areClientsOver
    const add = (name: string, program: (client: ClusterClient) => () => Promise<void>): void => {
      const client = world.client(name)
      hosts.push(name)
      this.#running.push(world.spawn(client.process, program(client)))
    }
    plan.producers.forEach((options, index) => {
      add(`p${index}`, client => {
        const producer = new SimProducer(world, client, options)
        if (options.acks !== 0) this.#producers.push(producer)
        return () => producer.run(isOver)
      })
    })
    for (const { name, partitions } of plan.topics) {
      for (let partition = 0; partition < partitions; partition++) {
        add(`r-${name}-${partition}`, client => {
          const reader = new SimReader(world, client, name, partition)
          return () => reader.run(isOver)
        })
      }
    }
    this.#transactions?.start(add, isOver)
    this.#tiered?.start(add, isOver)
    if (plan.damage?.hasTable) add('table', client => () => world.damage.table.write(client, () => world.isHealed))
    if (plan.hasAdmin) {
      add('admin', client => {
        const admin = new SimAdmin(world, client)
        this.#admin = admin
        return () => admin.run(isOver)
      })
    }
    if (plan.directories.length > 1 && (plan.balance === null || plan.tiered !== null)) {
      add('mover', client => {
        const mover = new SimMover(world, client)
        return () => mover.run(() => world.isHealed || isOver())
      })
    }
    for (const group of plan.groups) {
      for (let i = 0; i < group.members; i++) {
        add(`${group.name}.${i}`, client => {
          const member = new GroupMember(world, client, group.name, group.topic)
          this.#members.push(member)
          return () => member.run(isOver)
        })
      }
    }
    const groups = this.#groups
    if (groups === null) return hosts
    add('p-new', client => () => groups.fillNewPartition(client, isOver))
    return [...hosts, ...groups.start()]
  }

  /** All clients must make progress within the time limit. */
  async #liveness(): Promise<void> {
    const { clock } = this.#director
    const deadline = clock.now() + LIVENESS_MS
    const acknowledged = this.#producers.map(producer => producer.acknowledged)
    const groups = new Map(this.#world.plan.groups.map(({ name }) => [name, this.#world.history.group(name).commits]))
    const stuckTransactions = this.#transactions?.expectProgress()
    const waiting = (): string[] => [
      ...this.#producers.filter((producer, i) => producer.acknowledged <= acknowledged[i]!).map(({ name }) => name),
      ...[...groups]
        .filter(([name, commits]) => this.#world.history.group(name).commits <= commits)
        .map(([name]) => name),
      ...(stuckTransactions?.() ?? []),
    ]
    if (this.#world.plan.initialVoters !== null) {
      const keeper = new VoterKeeper(this.#world, this.#director)
      if (!(await keeper.settleUntil(deadline)))
        throw new Violation('not all nodes became voters after the faults had ended')
    }
    while (waiting().length > 0) {
      if (clock.now() > deadline)
        throw new Violation(`no progress within ${LIVENESS_MS} ms after the faults had ended: ${waiting()}`)
      await clock.sleep(200)
    }
  }

  async #finalChecks(): Promise<void> {
    await this.#expectRepairs()
    await this.#transactions?.processRest(this.#director, LIVENESS_MS)
    const { history } = this.#world
    const { clock } = this.#director
    const deadline = clock.now() + LIVENESS_MS
    for (const partition of history.partitions.values()) {
      for (;;) {
        const { topic, startMax } = partition
        const found = await readAll(this.#director, topic, partition.partition, startMax === 0)
        if (found !== null) {
          partition.checkAll(found.values, found.start)
          break
        }
        if (clock.now() > deadline) throw new Violation(`cannot read ${partition.name} to its end`)
        await this.#director.pause(100)
        await this.#director.refreshQuietly([partition.topic])
      }
    }
    await this.#expectEqualReplicas()
    await this.#expectRepairs()
    if (this.#groups !== null) {
      await this.#groups.check(this.#director)
      await this.#expectEqualReplicas()
    }
    this.#world.losses.expectSetAside()
    await this.#transactions?.check(this.#director, LIVENESS_MS)
    await this.#tiered?.check(this.#director)
  }

  async #drill(): Promise<void> {
    const world = this.#world
    const nodes = world.nodes.filter(({ ioMode }) => ioMode !== 'inline')
    if (world.plan.io?.hasDrill !== true || nodes.length === 0) return
    await new StallDrill(world, this.#director, world.randomOf('stalling node').pick(nodes)).run()
  }

  /** Compares the metadata of all nodes. */
  async #compareMetadata(): Promise<string | null> {
    try {
      const world = this.#world
      const other = (await this.#admin?.check()) ?? (await findOtherImage(world, this.#director))
      return other ?? (world.plan.directories.length > 1 ? await findMisplaced(world, this.#director) : null)
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      return error.message
    }
  }

  /** All replicas must become in sync and equal. */
  async #expectEqualReplicas(): Promise<void> {
    const { clock } = this.#director
    const startedAt = clock.now()
    const movesMs = throttledMovesMs(this.#world)
    // The time for all else counts from the end of the throttled moves.
    for (let movedMs = 0; ;) {
      const problem = this.#world.replicas.expectSameLogs() ?? (await this.#compareMetadata())
      if (problem === null) return
      if (problem.startsWith('moves complete')) movedMs = Math.min(movesMs, clock.now() - startedAt)
      const limitMs = LIVENESS_MS + movedMs
      if (clock.now() > startedAt + limitMs) throw new Violation(`${limitMs} ms after the faults had ended, ${problem}`)
      await clock.sleep(200)
    }
  }
}
