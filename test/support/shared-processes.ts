/**
 * Node.js starts a process for each test file, and loading the broker takes longer than most files need for their tests.
 * So neighbouring files share a process, unless they depend on its state or change it.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'

/** Enough processes that the cores are evenly used. */
const SHARED_PROCESSES = 16
const NEEDS_OWN_PROCESS = [
  // The file uses the process, fakes its globals or measures its memory.
  /\bprocess\.\w|import\.meta|globalThis|\bmock\b|support\/heap|fake-browser/,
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
  const isolated = paths.filter(path => {
    const text = readFileSync(`test/${path}`, 'utf8')
    return FOLDERS_OF_OWN_PROCESSES.test(path) || NEEDS_OWN_PROCESS.some(pattern => pattern.test(text))
  })
  const shared = paths.filter(path => !isolated.includes(path))
  const filesPerProcess = Math.ceil(shared.length / SHARED_PROCESSES)
  const scripts = isolated.map(compiledPath)
  mkdirSync('dist/test/shared', { recursive: true })
  while (shared.length > 0) {
    const members = shared.splice(0, filesPerProcess)
    const script = `dist/test/shared/${members[0]!.replace(/\W/g, '-')}-${members.length}.js`
    writeFileSync(script, members.map(path => `import '../../../${compiledPath(path)}'\n`).join(''))
    scripts.push(script)
  }
  return scripts
}
