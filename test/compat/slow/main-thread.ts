import { readFileSync, readlinkSync } from 'node:fs'

const SAMPLE_MS = 10
/** Kernel functions from the top of the stack that are shown. */
const FRAMES = 5

/**
 * Finds out where the event loop of a process waits for a disk, by looking at the state of its main thread. Unlike the
 * time of a request, that does not depend on the load of the machine. The kernel shows stacks only to root.
 */
export class MainThreadWatch {
  /** The time in the state "disk sleep" by kernel stack, with a file that it was seen with. */
  readonly #places = new Map<string, { ms: number; file: string }>()
  readonly #folder: string
  readonly #timer = setInterval(() => this.#sample(), SAMPLE_MS)

  constructor(pid: number) {
    this.#folder = `/proc/${pid}/task/${pid}`
  }

  /** Returns the whole time, and the three most important places. */
  stop(): { blockedMs: number; places: string[] } {
    clearInterval(this.#timer)
    const sorted = [...this.#places].sort(([, a], [, b]) => b.ms - a.ms)
    return {
      blockedMs: sorted.reduce((sum, [, { ms }]) => sum + ms, 0),
      places: sorted.slice(0, 3).map(([stack, { ms, file }]) => `${ms} ms in ${stack} ${file}`),
    }
  }

  #sample(): void {
    if (!/\) D /.test(this.#read('stat'))) return
    const frames = this.#read('stack').match(/[\w.]+(?=\+0x)/g) ?? []
    // The kernel also uses this state while it moves a page of the process.
    if (frames.some(frame => frame.startsWith('migration_entry'))) return
    const call = frames.findLast(frame => /_sys_/.test(frame)) ?? frames.at(-2) ?? '?'
    const stack = [...frames.slice(0, FRAMES), call].join(' < ')
    const place = this.#places.get(stack) ?? { ms: 0, file: this.#fileOfCall() }
    this.#places.set(stack, { ...place, ms: place.ms + SAMPLE_MS })
  }

  /** The first argument of most calls is a file descriptor. */
  #fileOfCall(): string {
    try {
      return readlinkSync(`${this.#folder}/fd/${Number(this.#read('syscall').split(' ')[1])}`)
    } catch {
      return ''
    }
  }

  #read(name: string): string {
    try {
      return readFileSync(`${this.#folder}/${name}`, 'utf8')
    } catch {
      return ''
    }
  }
}
