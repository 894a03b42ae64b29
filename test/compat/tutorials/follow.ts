/**
 * Follows a page from top to bottom, as its reader would:
 *
 *   sh block                 runs, and must succeed
 *   console block            each `$ command` runs, and must print the lines below it
 *   js block                 is saved under the name in its first line
 *   diff block               changes one line of a file
 *   <http://...>             is opened
 *   <!-- fails -->           the command of the next block must end with status 1
 *   <!-- keeps running -->   the command of the next block stays in a terminal of its own
 *   <!-- Ctrl-C -->          stops the newest command that is still running
 */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Project } from '../../install/package.js'
import { eventually } from '../../support/wait.js'
import { assertNoComplaint, matchOutput } from './shown-output.js'
import { Terminal } from './terminal.js'

const STEP = /(?:<!-- (fails|keeps running) -->\n)?^```(\w*)\n(.*?)^```$|<(http:\S+)>|<!-- Ctrl-C -->/gms
/** Commands that only show the state of a cluster. They are repeated, because a reader is slower than this program. */
const SHOWS_STATE = /^node_modules\/\.bin\/ottla \w+ (list|describe)\b/
const WAIT_MS_MAX = 60_000

const ENVIRONMENT = {
  npm_config_prefer_offline: 'true',
  npm_config_audit: 'false',
  npm_config_progress: 'false',
  npm_config_update_notifier: 'false',
  KAFKAJS_NO_PARTITIONER_WARNING: undefined,
}

export async function followPage(page: string, project: Project): Promise<void> {
  assert.match(page, /^```console$/m, 'the page shows no output to compare')
  const reader = new PageReader({ ...project, env: { ...project.env, ...ENVIRONMENT } })
  try {
    for (const [, marker, language, code, url] of page.matchAll(STEP)) {
      if (code !== undefined) await reader.followBlock(language!, code, marker)
      else if (url !== undefined) assert.equal((await fetch(url)).status, 200, url)
      else await reader.running.pop()!.interrupt()
    }
    assert.equal(reader.running.length, 0, 'the page leaves a command running')
  } finally {
    for (const terminal of reader.running) await terminal.close()
  }
}

class PageReader {
  readonly running: Terminal[] = []
  readonly #project: Project
  /** The words that commands printed where the page shows a placeholder such as `<pid>`. */
  readonly #placeholders: Record<string, string> = {}

  constructor(project: Project) {
    this.#project = project
  }

  async followBlock(language: string, code: string, marker: string | undefined): Promise<void> {
    if (language === 'sh') await this.#run(code, 0)
    else if (language === 'js') this.#save(code)
    else if (language === 'diff') this.#edit(code)
    else if (language === 'console') {
      for (const [, command, shown] of code.matchAll(/^\$ (.*)\n((?:(?!\$ ).*\n)*)/gm)) {
        if (marker === 'keeps running') await this.#start(command!, shown!)
        else await this.#compare(command!, shown!, marker === 'fails' ? 1 : 0)
      }
    } else assert.fail(`cannot follow a block with the language "${language}"`)
  }

  #save(code: string): void {
    const [, name] = /^\/\/ (\S+)\n/.exec(code) ?? assert.fail(`the block names no file:\n${code}`)
    writeFileSync(join(this.#project.folder, name!), code)
  }

  #edit(diff: string): void {
    const [, name, before, after] = /^--- (.*)\n-(.*)\n\+(.*)\n$/.exec(diff) ?? assert.fail(`cannot apply:\n${diff}`)
    const path = join(this.#project.folder, name!)
    const text = readFileSync(path, 'utf8')
    assert.ok(text.includes(before!), `${name} does not have the line ${before}`)
    writeFileSync(path, text.replace(before!, after!))
  }

  async #start(command: string, shown: string): Promise<void> {
    const terminal = this.#open(command)
    this.running.push(terminal)
    const words = await eventually(async () => matchOutput(terminal.output, `${shown}…`), WAIT_MS_MAX)
    Object.assign(this.#placeholders, words)
  }

  async #compare(command: string, shown: string, status: number): Promise<void> {
    const attempt = async () => {
      const output = await this.#run(command, status)
      matchOutput(output, shown)
      assertNoComplaint(output)
    }
    await (SHOWS_STATE.test(command) ? eventually(attempt, WAIT_MS_MAX, 2000) : attempt())
  }

  async #run(command: string, expectedStatus: number): Promise<string> {
    const terminal = this.#open(command)
    const status = await terminal.ended
    assert.equal(status, expectedStatus, `${command}\nended with status ${status}:\n${terminal.output}`)
    return terminal.output
  }

  #open(command: string): Terminal {
    const typed = command
      .replace(/<(\w+)>/g, (_, name) => this.#placeholders[name] ?? assert.fail(`no command has printed <${name}>`))
      .replaceAll('/path/to/ottla', `'${process.cwd()}'`)
    return new Terminal(typed, this.#project)
  }
}
