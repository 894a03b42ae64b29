import type { BackupWorld } from '../world.js'

/** A value of the source, with all values that it has had. */
export class Timeline<T> {
  readonly #world: BackupWorld
  readonly #changes: { readonly atMs: number; readonly value: T }[]

  constructor(world: BackupWorld, first: T) {
    this.#world = world
    this.#changes = [{ atMs: -Infinity, value: first }]
  }

  get value(): T {
    return this.#changes.at(-1)!.value
  }

  set(value: T): void {
    this.#changes.push({ atMs: this.#world.nowMs, value })
  }

  at(timeMs: number): T {
    return this.since(timeMs)[0]!
  }

  /** When it got this value. */
  timeOf(wanted: T): number {
    return this.#changes.find(({ value }) => value === wanted)!.atMs
  }

  /** The value just before this time, and all later ones. */
  since(timeMs: number): T[] {
    return this.#changes.slice(this.#changes.findLastIndex(({ atMs }) => atMs < timeMs)).map(({ value }) => value)
  }
}
