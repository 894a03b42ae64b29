import assert from 'node:assert/strict'
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:net'
import { stripVTControlCharacters } from 'node:util'
import type { Project } from '../manual/project.js'

const COMMAND_MS_MAX = 300_000
const ERASE_LINE = '\r\x1b[K'

/** Returns what stays on the screen, without colours. A slow command shows its progress, and then erases that line. */
export function visibleText(output: string): string {
  const lines = output.split('\n').map(line => line.split(ERASE_LINE).at(-1))
  return stripVTControlCharacters(lines.join('\n')).replaceAll('\r', '')
}

/** Runs a shell command in a pseudo-terminal, so that it prints what a user sees. Needs `script` of util-linux. */
export class Terminal {
  /** Resolves with the exit status. */
  readonly ended: Promise<number | null>
  readonly #child: ChildProcessWithoutNullStreams
  #output = ''

  constructor(command: string, { folder, env }: Pick<Project, 'folder' | 'env'>) {
    this.#child = spawn('script', ['-qefc', `set -eo pipefail; stty cols 200 rows 50; ${command}`, '/dev/null'], {
      cwd: folder,
      env: { ...process.env, ...env, SHELL: '/bin/bash' },
      timeout: COMMAND_MS_MAX,
      killSignal: 'SIGKILL',
    })
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.setEncoding('utf8').on('data', text => (this.#output += text))
    }
    this.ended = new Promise((resolve, reject) => this.#child.once('close', resolve).once('error', reject))
  }

  /** The visible output so far. */
  get output(): string {
    return visibleText(this.#output)
  }

  /** Presses Ctrl-C and waits until the command has ended. Fails if the command had ended by itself. */
  async interrupt(): Promise<void> {
    assert.equal(this.#child.exitCode, null, `the command ended before Ctrl-C:\n${this.output}`)
    this.#child.stdin.write('\x03')
    assert.notEqual(await this.ended, null, `the command ignored Ctrl-C:\n${this.output}`)
  }

  /** Closes the terminal, which sends SIGHUP to its processes. */
  async close(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.ended
  }
}

export async function isListening(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1')
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy())
}

/** Fails if a port is in use, so that the commands of a page cannot reach somebody else's broker. */
export async function assertPortsAreFree(ports: readonly number[]): Promise<void> {
  for (const port of ports) assert.ok(!(await isListening(port)), `port ${port} is in use, but the page needs it`)
}
