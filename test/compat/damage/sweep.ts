/** Shared code of the directory sweep and the partition sweep: kinds of damage, outcomes, and the table of results. */
import { readFileSync, renameSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import type { LogLine } from './cluster.js'
import { flipBit, overwrite } from './faults.js'

export const DAMAGES = ['flipped bit', 'zeroed block', 'cut', 'emptied', 'deleted', 'swapped'] as const
export type Damage = (typeof DAMAGES)[number]

/** The kinds of damage for `.crc` files, which are empty and carry their checksum in their name. */
export const NAME_DAMAGES: readonly Damage[] = ['flipped bit', 'deleted']
export const WITHOUT_SIBLING = DAMAGES.filter(damage => damage !== 'swapped')

export interface DamagedFile {
  readonly path: string
  /** The file with which the damage 'swapped' exchanges this file's content. */
  readonly sibling?: string | undefined
  /** The byte in which a bit flips. Default: the middle byte, or for a text file the first digit of its last number. */
  readonly position?: number
}

/** Damages a file. Throws if the damage would leave the file unchanged. */
export function applyDamage(damage: Damage, { path, sibling, position }: DamagedFile): void {
  if (damage === 'deleted') return rmSync(path)
  if (path.endsWith('.crc')) return renameSync(path, path.replace(/.(?=\.crc$)/, flipHexDigit))

  const before = readFileSync(path)
  const { size } = statSync(path)
  if (damage === 'flipped bit') flipBit(path, position ?? defaultPosition(before), 0x04)
  if (damage === 'zeroed block') overwrite(path, size > 8192 ? 4096 : 0, Buffer.alloc(Math.min(size, 4096)))
  if (damage === 'cut') truncateSync(path, Math.floor(size * 0.6))
  if (damage === 'emptied') truncateSync(path)
  if (damage === 'swapped') {
    writeFileSync(path, readFileSync(sibling!))
    writeFileSync(sibling!, before)
  }
  if (readFileSync(path).equals(before)) throw new Error(`"${damage}" does not change ${path}`)
}

function flipHexDigit(digit: string): string {
  return (Number.parseInt(digit, 16) ^ 1).toString(16)
}

function defaultPosition(content: Buffer): number {
  const number = content.includes(0) ? -1 : content.toString('latin1').search(/\d+\D*$/)
  return number >= 0 ? number : content.length >> 1
}

/** The first pattern that matches a warning of the damaged node names the outcome. */
const OUTCOMES: readonly (readonly [string, RegExp])[] = [
  ['repaired', /"sources":\[\d/],
  ['fetched again', /"truncated":\{|are set aside|stray log|lost records|"setAside"/],
  ['rebuilt', /rebuil|repaired/i],
  ['ignored', /ignoring the file|renamed a damaged/],
]

/** Names what a node did about damage that it has survived. */
export function outcomeOf(warnings: readonly LogLine[]): string {
  const text = JSON.stringify(warnings)
  return OUTCOMES.find(([, pattern]) => pattern.test(text))?.[0] ?? 'harmless'
}

/**
 * A table with a row per file and a column per kind of damage. If the outcome depends on the node's situation, such as
 * stopped or running, the cell lists each situation.
 */
export class OutcomeTable {
  readonly #rows = new Map<string, { damage: Damage; situation: string; outcome: string }[]>()

  constructor(files: readonly string[]) {
    for (const file of files) this.#rows.set(file, [])
  }

  /** Records the outcome of `survive`, or its failure. */
  async record(file: string, damage: Damage, situation: string, survive: () => Promise<string>): Promise<string> {
    const cell = { damage, situation, outcome: '**FAILED**' }
    this.#rows.get(file)!.push(cell)
    cell.outcome = await survive()
    return cell.outcome
  }

  print(): void {
    const rows = [...this.#rows].filter(([, cells]) => cells.length > 0)
    const lines = rows.map(([file, cells]) => [
      file,
      ...DAMAGES.map(damage => describeCell(cells.filter(cell => cell.damage === damage))),
    ])
    const head = [
      ['File', ...DAMAGES],
      ['---', ...DAMAGES.map(() => '---')],
    ]
    console.log(`\n${[...head, ...lines].map(line => `| ${line.join(' | ')} |`).join('\n')}\n`)
  }
}

function describeCell(cells: readonly { situation: string; outcome: string }[]): string {
  const outcomes = [...new Set(cells.map(({ outcome }) => outcome))].sort()
  if (outcomes.length <= 1) return outcomes[0] ?? '–'
  const describe = (outcome: string): string => {
    const situations = cells.filter(cell => cell.outcome === outcome).map(({ situation }) => situation)
    const text = situations
      .sort()
      .join(', ')
      .replace(/(\w+) follower, \1 leader/g, '$1')
    return `${text.replace(/^running (\w+), stopped \1$/, '$1')}: ${outcome}`
  }
  return outcomes.map(describe).join('; ')
}
