/**
 * Follows a page from top to bottom, as its reader would:
 *
 *   sh block                 runs, and must succeed
 *   console block            each `$ command` runs, and must print the lines below it
 *   js or ts block           is saved under the name in its first line, and another block must load it
 *   js block without a name  runs as an ES module
 *   diff block               changes one line of a file
 *   <http://...>             is opened
 *   <!-- fails -->           the command of the next block must end with status 1
 *   <!-- keeps running -->   the command of the next block stays in a terminal of its own
 *   <!-- Ctrl-C -->          stops the newest command that is still running
 */
import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type CodeBlock, examplesOf } from '../../support/markdown.js'
import { eventually } from '../../support/wait.js'
import type { Project } from './project.js'
import { assertNoComplaint, matchOutput } from './shown-output.js'
import { Terminal } from './terminal.js'

/** The steps that a page has outside of its blocks. */
const CUE = /<(http:\S+)>|<!-- Ctrl-C -->/g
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

/** Follows the `blocks` of a page, by default all of them. An error names the line of the step that failed. */
export async function followPage(page: string, project: Project, blocks = examplesOf(page)): Promise<void> {
  assert.notEqual(blocks.length, 0, 'the page has no examples')
  const reader = new PageReader({ ...project, env: { ...project.env, ...ENVIRONMENT } })
  let line = 0
  try {
    for (const text of page.split('\n')) {
      line++
      const block = blocks.find(block => block.line === line)
      if (block !== undefined) await reader.followBlock(block)
      for (const [, url] of text.matchAll(CUE)) {
        if (url !== undefined) assert.equal((await fetch(url)).status, 200, url)
        else await reader.running.pop()!.interrupt()
      }
    }
    assert.equal(reader.running.length, 0, 'the page leaves a command running')
    for (const script of reader.scripts) {
      line = script.line
      assert.ok(existsSync(script.mark), 'nothing ran this example to its end')
    }
  } catch (error) {
    throw new Error(`line ${line}: ${(error as Error).message}`, { cause: error })
  } finally {
    for (const terminal of reader.running) await terminal.close()
  }
}

class PageReader {
  readonly running: Terminal[] = []
  /** Each script gets a last statement that leaves a mark, so an example that nothing runs to its end fails. */
  readonly scripts: { readonly line: number; readonly mark: string }[] = []
  readonly #project: Project
  /** The words that commands printed where the page shows a placeholder such as `<pid>`. */
  readonly #placeholders: Record<string, string> = {}

  constructor(project: Project) {
    this.#project = project
  }

  async followBlock(block: CodeBlock): Promise<void> {
    const { language, code, marker, fileName } = block
    if (language === 'sh') await this.#run(code, 0)
    else if (language === 'js' && fileName === null) await this.#project.run(['node', this.#save(block)])
    else if (['js', 'ts'].includes(language) && fileName !== null) this.#save(block)
    else if (language === 'diff') this.#edit(code)
    else if (language === 'console') {
      for (const [, command, shown] of code.matchAll(/^\$ (.*)\n((?:(?!\$ ).*\n)*)/gm)) {
        if (marker === 'keeps running') await this.#start(command!, shown!)
        else
          await this.#compare(
            command!,
            shown!,
            marker === 'fails' ? 1 : Number(/^exits with (\d+)$/.exec(marker ?? '')?.[1] ?? 0),
          )
      }
    } else assert.fail(`cannot follow a block with the language "${language}"`)
  }

  #save({ line, code, fileName }: CodeBlock): string {
    const path = join(this.#project.folder, fileName ?? `example-${line}.mjs`)
    const mark = `${path}.ran`
    const leaveMark = `process.getBuiltinModule('node:fs').writeFileSync(${JSON.stringify(mark)}, '')`
    writeFileSync(path, `${code};${leaveMark}\n`, { flag: 'wx' })
    this.scripts.push({ line, mark })
    return path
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
