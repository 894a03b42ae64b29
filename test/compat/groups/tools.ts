import assert from 'node:assert/strict'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { check } from '../../harness/checks.js'
import { askAddress } from '../../support/cluster-client.js'
import { eventually } from '../../support/wait.js'
import { makeTools, rows, rowsOf, type Tools } from '../suites/tools/tools.js'
import { GROUPS, startGroups } from './all-groups.js'
import { consumerChecks } from './consumers.js'
import type { Part, PartContext } from './part.js'
import { succeeded } from './requests.js'

const PARTITIONS = 2
const ZEROS = Array.from({ length: PARTITIONS }, () => '0')
const TOOL_OF = {
  classic: 'consumer-groups',
  consumer: 'consumer-groups',
  share: 'share-groups',
  streams: 'streams-groups',
} as const

export const toolsPart: Part = {
  name: 'tools',
  about: "Kafka's tools for groups of all types, and its console and verifiable consumers",
  nodes: ['ottla'],
  partitions: PARTITIONS,
  run,
}

async function run(context: PartContext): Promise<void> {
  const tools = makeTools(context)
  await check(context, 'groups: lists no group at first', async () => {
    assert.deepEqual(rows(await tools.succeed('groups', ['--list'])), [['GROUP', 'TYPE', 'PROTOCOL']])
  })
  await context.step('groups of all types read', () => startGroups(context))
  await check(context, 'groups: lists all groups with their types', async () => {
    const listed = rows(await tools.succeed('groups', ['--list'])).slice(1)
    assert.deepEqual(
      listed.map(([id, type]) => [id, type?.toLowerCase()]).sort(),
      GROUPS.map(({ id, type }) => [id, type]),
    )
  })
  const groups = GROUPS.map(group => new GroupTool(context, tools, group))
  await context.step('every group has read every record', () => context.clients.drain())
  for (const group of groups) await group.checkActive()
  await context.step('all members leave', () => context.clients.stopMembers())
  for (const group of groups) await group.checkEmpty()
  await consumerChecks(context, tools)
}

/** The checks of one group with the tool for its type. */
class GroupTool {
  readonly #context: PartContext
  readonly #tools: Tools
  readonly #id: string
  readonly #tool: string
  /** The arguments that name the topic. */
  readonly #topic: readonly string[]

  constructor(context: PartContext, tools: Tools, { id, type }: (typeof GROUPS)[number]) {
    this.#context = context
    this.#tools = tools
    this.#id = id
    this.#tool = TOOL_OF[type]
    this.#topic = [type === 'streams' ? '--input-topic' : '--topic', context.clients.topic]
  }

  async checkActive(): Promise<void> {
    await this.#check('lists and describes', async () => {
      const expected = GROUPS.filter(({ type }) => TOOL_OF[type] === this.#tool).map(({ id }) => id)
      assert.deepEqual(await this.#list(), expected)
      assert.match(await this.#succeed('--describe', '--state', '--verbose'), /\sStable\s.*\s2\s*$/)
      const members = await this.#succeed('--describe', '--members', '--verbose')
      for (const { name } of this.#context.clients.members(this.#id)) assert.ok(members.includes(name), members)
    })
    await this.#check('shows no lag of', () =>
      eventually(async () => assert.deepEqual(await this.#column(/LAG$/), ZEROS)),
    )
    await this.#check('does not delete the active', async () => {
      await this.#tools.fail(this.#tool, ['--delete', '--group', this.#id], /not ?empty/i, 'any')
      assert.ok((await this.#list()).includes(this.#id))
    })
  }

  async checkEmpty(): Promise<void> {
    await this.#check('describes the empty', () =>
      eventually(async () => {
        assert.match(await this.#succeed('--describe', '--state'), /\sEmpty\s/)
      }),
    )
    await this.#check('resets and deletes the offsets of', async () => {
      await this.#succeed('--reset-offsets', ...this.#topic, '--to-earliest', '--execute')
      assert.deepEqual(await this.#offsets(), ZEROS)
      assert.match(await this.#succeed('--delete-offsets', ...this.#topic), /Successful/)
      assert.deepEqual(await this.#offsets(), [])
    })
    await this.#check('deletes', async () => {
      assert.match(await this.#succeed('--delete'), /was successful/)
      assert.ok(!(await this.#list()).includes(this.#id))
    })
  }

  async #offsets(): Promise<(string | undefined)[]> {
    if (this.#tool !== TOOL_OF.streams) return this.#column(/^(CURRENT|START)-OFFSET$/)
    // This tool shows only the offsets of assigned tasks.
    const { topics } = succeeded(
      await askAddress(this.#context.bootstrap, OffsetFetch, { groupId: this.#id, topics: null }, 7),
    )
    return topics.flatMap(({ partitions }) => partitions.map(({ committedOffset }) => String(committedOffset)))
  }

  /** Returns a column of the table of offsets. */
  async #column(title: RegExp): Promise<(string | undefined)[]> {
    const table = await this.#succeed('--describe', '--offsets', '--verbose')
    const index = rowsOf(table, 'GROUP')[0]?.findIndex(name => title.test(name)) ?? -1
    return rowsOf(table, this.#id).map(row => row[index])
  }

  async #list(): Promise<string[]> {
    return rows(await this.#tools.succeed(this.#tool, ['--list']))
      .flat()
      .sort()
  }

  #succeed(...args: string[]): Promise<string> {
    return this.#tools.succeed(this.#tool, [...args, '--group', this.#id])
  }

  #check(what: string, body: () => Promise<void>): Promise<void> {
    return check(this.#context, `${this.#tool}: ${what} ${this.#id}`, body)
  }
}
