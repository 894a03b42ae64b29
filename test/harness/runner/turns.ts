/** The long forms need more time than one long run has, so they take turns. */
import { hash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { coresOf } from './schedule.js'
import type { Step } from './steps.js'

/** Remembers when each command last passed. The file is outside the checkout, so that a new clone continues the turns. */
export class Turns {
  readonly #file: string
  readonly #passedAt: Record<string, number>

  constructor(file: string) {
    this.#file = file
    this.#passedAt = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {}
  }

  /**
   * Sorts the steps so that those that passed longest ago come first. A step that has failed therefore keeps its turn.
   * The seed orders those that have never passed here, so that machines without the file do not all choose the same.
   */
  inOrder(steps: readonly Step[], seed: number): Step[] {
    const passedAt = ({ id }: Step) => this.#passedAt[id] ?? 0
    const lot = ({ id }: Step) => hash('sha256', `${seed} ${id}`)
    return steps.toSorted((a, b) => passedAt(a) - passedAt(b) || lot(a).localeCompare(lot(b)))
  }

  passed({ id }: Step, now: number): void {
    this.#passedAt[id] = now
    mkdirSync(dirname(this.#file), { recursive: true })
    writeFileSync(this.#file, JSON.stringify(this.#passedAt, null, 2))
  }
}

/** Takes steps in their order, as long as their budgets fit into `seconds` of the machine. */
export function stepsThatFit(steps: readonly Step[], seconds: number, cores: number): Step[] {
  let free = seconds * cores
  return steps.filter(step => {
    const cost = step.budget * coresOf(step, cores)
    if (step.budget > seconds || cost > free) return false
    free -= cost
    return true
  })
}
