import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Project } from '../../install/package.js'
import type { Step } from '../../install/steps.js'
import type { Example } from './examples.js'

/**
 * Writes the examples of a page into a project. Returns a step for each, to be run one after the other.
 *
 *   sh                       runs in the project
 *   js                       runs as an ES module
 *   js, ts with a file name  must be loaded by another example of the page
 *
 * Each script gets a last statement that leaves a mark, so an example that nothing runs to its end fails.
 */
export function exampleSteps(page: string, examples: readonly Example[], project: Project): Step[] {
  if (examples.length === 0) throw new Error(`${page} has no examples`)
  const commands: Step[] = []
  const files: Step[] = []
  for (const { line, language, code, fileName } of examples) {
    const name = `${page}:${line}`
    if (language === 'sh') {
      commands.push({ name, run: () => project.run(['bash', '-euo', 'pipefail', '-c', code]) })
    } else if (language === 'js' || (language === 'ts' && fileName !== null)) {
      const path = join(project.folder, fileName ?? `example-${line}.mjs`)
      const mark = `${path}.ran`
      const leaveMark = `process.getBuiltinModule('node:fs').writeFileSync(${JSON.stringify(mark)}, '')`
      writeFileSync(path, `${code};${leaveMark}\n`, { flag: 'wx' })
      const run = async () => {
        if (fileName === null) await project.run(['node', path])
        if (!existsSync(mark)) throw new Error('nothing ran this example to its end')
      }
      if (fileName === null) commands.push({ name, run })
      else files.push({ name, run })
    } else {
      const problem = `cannot run a block with the language "${language}": use js, sh, ts with a file name, or text`
      commands.push({ name, run: () => Promise.reject(new Error(problem)) })
    }
  }
  return [...commands, ...files]
}
