import assert from 'node:assert/strict'
import type { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'
import { compileClient, startJava } from '../java.js'
import type { MixedCluster } from '../mixed/mixed-cluster.js'
import { createTopic, WAIT_MS } from './requests.js'

/** `eager` and `cooperative` use the classic protocol, `consumer` and `regex` the consumer protocol. */
export type MemberKind = 'eager' | 'cooperative' | 'consumer' | 'regex' | 'share' | 'streams'

export interface Member {
  readonly name: string
  readonly group: string
}

/** What the members of a group have reported. */
interface History {
  readonly read: Set<string>
  /** The values whose commit or acknowledgement has succeeded. */
  readonly confirmed: Set<string>
  /** The names of members by partition. */
  readonly owners: Map<string, string>
}

const PRODUCER = 'producer'
const SHOWN_MAX = 10

/**
 * A producer and members of groups in one Java process (Clients.java). In each group, no partition may have two owners,
 * no member may be fenced, and no record may be committed or acknowledged twice.
 */
export class Clients {
  readonly topic: string
  readonly #program: Program
  readonly #written: string[] = []
  readonly #histories = new Map<string, History>()
  readonly #members = new Map<string, Member & { readCount: number }>()
  readonly #stopped = new Set<string>()
  readonly #problems: string[] = []

  /** Creates the topic and starts the producer. */
  static async start(cluster: MixedCluster, topic: string, partitions: number): Promise<Clients> {
    const classpath = await compileClient('groups', 'groups/Clients.java')
    await createTopic(cluster, topic, partitions)
    return new Clients(cluster, topic, classpath)
  }

  private constructor(cluster: MixedCluster, topic: string, classpath: string) {
    this.topic = topic
    const args = ['Clients', cluster.allAddresses, topic, cluster.folder]
    this.#program = startJava(`groups-${topic}`, classpath, args, line => this.#onLine(line))
    this.#program.writeLine(`start ${PRODUCER} producer none`)
  }

  /** The running members, oldest first. */
  members(group: string): Member[] {
    return this.#running().filter(member => member.group === group)
  }

  join(group: string, kind: MemberKind): void {
    const name = `${kind}-${this.#members.size}`
    if (!this.#histories.has(group))
      this.#histories.set(group, { read: new Set(), confirmed: new Set(), owners: new Map() })
    this.#members.set(name, { name, group, readCount: 0 })
    this.#program.writeLine(`start ${name} ${kind} ${group}`)
  }

  async stop(name: string): Promise<void> {
    this.#program.writeLine(`stop ${name}`)
    await this.#until(() => assert.ok(this.#stopped.has(name), `${name} does not stop`))
  }

  /** Waits until every member has read more, and every group has read all that was written before. */
  async untilAllRead(): Promise<void> {
    const before = this.#running().map(member => ({ member, count: member.readCount }))
    await this.#until(() => {
      const idle = before.filter(({ member, count }) => member.readCount === count).map(({ member }) => member)
      assert.equal(idle.length, 0, `these members read nothing: ${JSON.stringify(idle)}`)
    })
    await this.#untilGroupsHaveRead()
  }

  /** Stops the producer, and waits until every group has read every record. */
  async drain(): Promise<void> {
    await this.stop(PRODUCER)
    assert.ok(this.#written.length > 0, 'nothing was written')
    await this.#untilGroupsHaveRead()
  }

  async stopMembers(): Promise<void> {
    await Promise.all(this.#running().map(({ name }) => this.stop(name)))
  }

  kill(): void {
    this.#program.kill()
  }

  #running() {
    return [...this.#members.values()].filter(({ name }) => !this.#stopped.has(name))
  }

  #untilGroupsHaveRead(): Promise<void> {
    const written = [...this.#written]
    return this.#until(() => {
      for (const [group, { read }] of this.#histories) {
        const missing = written.filter(value => !read.has(value))
        assert.equal(
          missing.length,
          0,
          `${group} has not read ${missing.length} records: ${missing.slice(0, SHOWN_MAX)}`,
        )
      }
    })
  }

  /** Waits until `condition` does not throw. Fails at once after a problem. */
  async #until(condition: () => void): Promise<void> {
    await eventually(async () => {
      if (this.#problems.length === 0 && this.#program.isRunning) condition()
    }, WAIT_MS)
    this.#program.assertRunning()
    const shown = this.#problems.splice(0).slice(0, SHOWN_MAX)
    assert.equal(shown.length, 0, `${shown.join('\n')}\nsee ${this.#program.logFile}`)
  }

  #onLine(line: string): void {
    const [event, name = '', detail = ''] = line.split(' ')
    if (event === 'written') this.#written.push(detail)
    if (event === 'stopped') this.#stopped.add(name)
    if (event === 'failed' || event === 'lost') this.#problems.push(line)
    const member = this.#members.get(name)
    if (member === undefined) return
    const { read, confirmed, owners } = this.#histories.get(member.group)!
    if (event === 'read') {
      member.readCount++
      read.add(detail)
    } else if (event === 'confirmed') {
      if (confirmed.has(detail)) this.#problems.push(`${line}: ${member.group} has confirmed this record before`)
      confirmed.add(detail)
    } else if (event === 'assigned') {
      if (owners.has(detail)) this.#problems.push(`${line}: ${owners.get(detail)} still owns this partition`)
      owners.set(detail, name)
    } else if (event === 'revoked' || event === 'lost') owners.delete(detail)
  }
}
