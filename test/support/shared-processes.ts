/**
 * Node.js starts a process for each test file, and loading the broker takes longer than most files need for their tests.
 * So the files of a folder share a process, unless they depend on its state or change it.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'

/** A limit keeps the processes short, so that the cores are evenly used. */
const FILES_PER_PROCESS_MAX = 16
const NEEDS_OWN_PROCESS = [
  // The file uses the process, fakes its globals or measures its memory.
  /\bprocess\.\w|import\.meta|globalThis|\bmock\b|support\/heap/,
  // Codecs are loaded once per process.
  /isCompressionLoaded/,
  // A hook or an await outside of a test would affect the tests of other files.
  /^(before|after)(Each)?\(|^(await|(const|let) .*\bawait) /m,
]
/** Their tests check what remains in the process, such as sockets and timers. */
const FOLDERS_OF_OWN_PROCESSES = /^src\/(cli|runtime\/node|testing(?!\/controls))\//

export function compiledPath(path: string): string {
  return `dist/test/${path.replace(/\.ts$/, '.js')}`
}

/** Returns the scripts that run these test files, whose paths are relative to test/. Writes those that import several. */
export function scriptsOf(paths: readonly string[]): string[] {
  const scripts: string[] = []
  const groups = new Map<string, string[]>()
  const counts = new Map<string, number>()
  for (const path of paths) {
    const text = readFileSync(`test/${path}`, 'utf8')
    if (FOLDERS_OF_OWN_PROCESSES.test(path) || NEEDS_OWN_PROCESS.some(pattern => pattern.test(text))) {
      scripts.push(compiledPath(path))
      continue
    }
    const folder = path.split('/').slice(0, -1).slice(0, 2).join('-') || 'top'
    const count = counts.get(folder) ?? 0
    counts.set(folder, count + 1)
    const script = `dist/test/shared/${folder}-${Math.floor(count / FILES_PER_PROCESS_MAX) + 1}.js`
    groups.set(script, [...(groups.get(script) ?? []), path])
  }
  mkdirSync('dist/test/shared', { recursive: true })
  for (const [script, members] of groups) {
    writeFileSync(script, members.map(path => `import '../../../${compiledPath(path)}'\n`).join(''))
  }
  return [...scripts, ...groups.keys()]
}
