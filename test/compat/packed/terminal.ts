import assert from 'node:assert/strict'
import { stripVTControlCharacters } from 'node:util'
import { isListening } from '../../harness/ports.js'
import { Program } from '../../harness/program.js'
import { OFFLINE, type Project } from './project.js'

const COMMAND_MS_MAX = 300_000
const ERASE_LINE = '\r\x1b[K'

/** Returns what stays on the screen, without colours. A slow command shows its progress, and then erases that line. */
export function visibleText(output: string): string {
  const lines = output.split('\n').map(line => line.split(ERASE_LINE).at(-1))
  return stripVTControlCharacters(lines.join('\n')).replaceAll('\r', '')
}

let terminals = 0

/** Runs a shell command in a pseudo-terminal, so that it prints what a user sees. Needs `script` of util-linux. */
export class Terminal {
  /** Resolves with the exit status, or -1 after a signal. */
  readonly ended: Promise<number>
  readonly #program: Program

  /** Starts a command in a terminal. Its output is saved in a file next to the project's folder. */
  constructor(command: string, { folder, env }: Pick<Project, 'folder' | 'env'>) {
    const script = ['script', '-qefc', `set -euo pipefail; stty cols 200 rows 50; ${command}`, '/dev/null']
    this.#program = new Program(command, script, {
      logFile: `${folder}.${++terminals}.log`,
      cwd: folder,
      env: { ...env, ...(/\binstall\b/.test(command) ? {} : OFFLINE), SHELL: '/bin/bash' },
      niceness: 0,
    })
    this.ended = this.#program.ended(COMMAND_MS_MAX)
  }

  /** The visible output so far. */
  get output(): string {
    return visibleText(this.#program.output())
  }

  /** Polls until `isReady` returns true. Throws with the last lines of the output if the command ends first. */
  async until(isReady: () => Promise<boolean> | boolean): Promise<void> {
    await this.#program.until(isReady)
  }

  /** Presses Ctrl-C and waits until the command has ended. Fails if the command had ended by itself. */
  async interrupt(): Promise<void> {
    assert.ok(this.#program.isRunning, `the command ended before Ctrl-C:\n${this.output}`)
    this.#program.child.stdin!.write('\x03')
    assert.notEqual(await this.ended, -1, `the command ignored Ctrl-C:\n${this.output}`)
  }

  /** Closes the terminal, which sends SIGHUP to its processes. */
  async close(): Promise<void> {
    await this.#program.stop('SIGKILL')
  }
}

/** Fails if a port is in use, so that the commands of a page cannot reach somebody else's broker. */
export async function assertPortsAreFree(ports: readonly number[]): Promise<void> {
  for (const port of ports) assert.ok(!(await isListening(port)), `port ${port} is in use, but the page needs it`)
}
