/*
 * The commands of the transcripts:
 *
 *   set FIELD=VALUE ...    changes the view of the replica; `ranges` and `othersInSync` are lists such as 4-7,9 and 2,3
 *   finds FIELD=VALUE ...  adds to the findings of the running attempt
 *   attempt, retry, interrupted, missed tombstones, ended [OBSTACLE]    events
 *   advance MS, due, status, out                                         time and questions
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Findings } from '#src/repair/findings.js'
import { Obstacle } from '#src/repair/obstacles.js'
import { formatRanges } from '#src/repair/offset-ranges.js'
import { type RepairEffect, type RepairEvent, RepairMachine, type ReplicaView } from '#src/repair/repair-machine.js'
import { type Run, sourceFolder, testTranscripts } from '../../support/transcript.js'

/** An intact follower of a partition with three in-sync replicas. */
const FOLLOWER: ReplicaView = {
  isEnabled: true,
  damage: 'none',
  ranges: [],
  isSuspected: false,
  isCompacting: false,
  needsCompaction: false,
  logEndOffset: 12,
  highWatermark: 12,
  leaderEpoch: 1,
  role: 'in sync',
  hasLeader: true,
  lag: 0,
  othersInSync: [2, 3],
  isDispensable: true,
  canBeReleased: true,
}

const listOf = (text: string) => text.split(',').filter(Boolean)

function rangesOf(text: string) {
  return listOf(text).map(range => {
    const [first, last = first] = range.split('-').map(Number)
    return { fromOffset: first!, toOffset: last! + 1 }
  })
}

function parseValue(field: string, text: string): unknown {
  if (field === 'ranges') return rangesOf(text)
  if (field === 'othersInSync') return listOf(text).map(Number)
  return field === 'role' || field === 'damage' ? text.replaceAll('-', ' ') : JSON.parse(text)
}

function describe(effect: RepairEffect): string {
  if ('obstacle' in effect) return `${effect.type}: ${effect.obstacle.message}`
  if (effect.type === 'lost') return `lost: ${effect.ranges}`
  if (effect.type === 'copy') return `copy from ${effect.source}`
  if (effect.type === 'check' && effect.rereadsDamage) return 'check, and read the damage again'
  return effect.type === 'drop' && effect.hasMissedTombstones ? 'drop, for missed tombstones' : effect.type
}

function begin(): Run {
  const machine = new RepairMachine()
  const view: Record<string, unknown> & ReplicaView = { ...FOLLOWER }
  let findings: Findings
  let now = 0

  const step = (event: RepairEvent): string[] => {
    const effects = machine.step(event, view, now)
    for (const effect of effects) if ('findings' in effect) findings = effect.findings
    return effects.length > 0 ? [effects.map(describe).join(', ')] : [machine.isDone ? 'done' : 'no effect']
  }
  const note = (field: string, text: string): void => {
    if (field === 'missing') findings.missing.push(...rangesOf(text))
    else if (field === 'wholeLogFrom') findings.wholeLogFrom = Number(text)
    else for (const id of listOf(text)) findings[field as 'unreachable'].add(Number(id))
  }

  const run = (command: string): string[] => {
    const [verb, ...words] = command.split(' ') as [string, ...string[]]
    const pairs = words.map(word => word.split('=') as [string, string])
    if (verb === 'set') for (const [field, text] of pairs) view[field] = parseValue(field, text)
    else if (verb === 'finds') for (const pair of pairs) note(...pair)
    else if (verb === 'advance') now += Number(words[0])
    else if (verb === 'out') return [machine.isOut(view, now) ? 'leaves the ISR' : 'stays']
    else if (verb === 'due') return [describeDeadline(machine.deadline(view) - now)]
    else if (verb === 'status') return [describeStatus(machine, view)]
    else if (verb !== 'ended') return step({ type: command } as RepairEvent)
    else
      return step({ type: verb, obstacle: words[0] ? new Obstacle(words[0] as 'space', `obstacle ${words[0]}`) : null })
    return []
  }
  return command => run(command).map(line => `${command} -> ${line}`)
}

function describeDeadline(ms: number): string {
  return ms === Infinity ? 'not due' : ms <= 0 ? 'due now' : `due in ${ms} ms`
}

function describeStatus(machine: RepairMachine, view: ReplicaView): string {
  const outcome = machine.outcome(view)
  const facts = [
    outcome === null && 'no current findings',
    outcome?.findings.missing.length && `missing ${formatRanges(outcome.findings.missing)}`,
    outcome?.obstacle?.message,
    machine.isBeyondRepair && 'beyond repair',
    machine.hasMissedTombstones(view) && 'appends nothing',
  ]
  return facts.filter(Boolean).join(', ') || 'nothing to tell'
}

testTranscripts(sourceFolder(import.meta.url, 'testdata'), begin)

test('a replica has one repair task at a time', () => {
  const machine = new RepairMachine()
  assert.throws(() => machine.step({ type: 'ended', obstacle: null }, FOLLOWER, 0), /one repair task at a time/)
  machine.step({ type: 'attempt' }, FOLLOWER, 0)
  assert.throws(() => machine.step({ type: 'attempt' }, FOLLOWER, 0), /one repair task at a time/)
})
