/** Programs that run test files in their own process or in child processes. */
const RUNNER_PROGRAM = /[\\/](\.bin|node_modules)[\\/](@cucumber[\\/])?(ava|cucumber|jasmine|jest|mocha|tap|vitest)\b/

/** Global properties by which Vitest, Jest and tap can be recognized. */
const GLOBAL_MARKS: readonly PropertyKey[] = [
  '__vitest_worker__',
  Symbol.for('jest-native-promise'),
  Symbol.for('TAP private constructor'),
]

/** Detects a test runner. It ignores environment variables, because programs started by a test inherit them. */
export function isInTestRunner(): boolean {
  return hasNodeTest() || hasTestGlobals() || RUNNER_PROGRAM.test(process.argv[1] ?? '')
}

function hasNodeTest(): boolean {
  const { moduleLoadList } = process as unknown as { readonly moduleLoadList?: readonly string[] }
  return moduleLoadList?.includes('NativeModule test') ?? false
}

function hasTestGlobals(): boolean {
  const names = globalThis as unknown as Readonly<Record<PropertyKey, unknown>>
  if (GLOBAL_MARKS.some(mark => mark in names)) return true
  // Mocha and Jasmine leave no mark of their own, but they define these global functions.
  return ['describe', 'it'].every(name => typeof names[name] === 'function')
}
