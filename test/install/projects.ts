import { versions } from '../compat/versions.js'

/** The Node.js versions on which the tarball is installed. A newer native package can crash the oldest one. */
export const nodes = {
  'the oldest Node.js': versions.oldestNode,
  'the latest Node.js': versions.node,
} as const
export type NodeName = keyof typeof nodes

/** What the projects are tested and compiled with. */
export const tools = {
  '@jest/globals': '30.5.2',
  '@types/jest': '30.0.0',
  '@types/node': '26.6.13',
  jest: '30.5.2',
  mocha: '12.0.3',
  'ts-jest': '29.4.15',
  typescript: '5.9.3',
  vitest: '5.1.2',
} as const

/** Commands that run in a folder with the files of projects/, where the package, kafkajs and the tools are installed. */
interface Project {
  readonly name: string
  readonly node: NodeName
  readonly commands: readonly (readonly string[])[]
  /** JSON files that the commands need. */
  readonly files?: Readonly<Record<string, object>>
}

/** Machines of CI may be slow. */
const TEST_MS_MAX = 60_000

/** The folder above has the tools: they are installed once, and packages of a project come first. */
const bin = (name: 'jest' | 'mocha' | 'tsc' | 'vitest') => `../node_modules/.bin/${name}`

function vitest(pool: string): Project {
  // Four files, so that several workers start brokers at once.
  const command = [
    bin('vitest'),
    'run',
    '--dir',
    'vitest',
    `--pool=${pool}`,
    '--maxWorkers=4',
    `--testTimeout=${TEST_MS_MAX}`,
  ]
  return { name: `Vitest, ${pool}`, node: 'the latest Node.js', commands: [command] }
}

function jest(name: string, config: object, nodeOptions: readonly string[] = []): Project {
  const command = [
    'node',
    ...nodeOptions,
    bin('jest'),
    '--config',
    JSON.stringify({ ...config, testTimeout: TEST_MS_MAX }),
  ]
  return { name: `Jest, ${name}`, node: 'the latest Node.js', commands: [command] }
}

const strict = { strict: true, skipLibCheck: false, target: 'es2022', lib: ['es2022'] }
const tsJest = { ...strict, module: 'commonjs', moduleResolution: 'node', esModuleInterop: true }

/** Compiles typescript/program.* without leniency, and runs it; compiles another program without the types of Node.js. */
function typescript(moduleResolution: string, module: string, extension: 'ts' | 'mts'): Project {
  const options = { ...strict, module, moduleResolution }
  const config = `typescript/${moduleResolution}.json`
  const configWithoutNode = `typescript/${moduleResolution}-without-node.json`
  return {
    name: `TypeScript, moduleResolution ${moduleResolution}`,
    node: 'the oldest Node.js',
    files: {
      [config]: {
        compilerOptions: { ...options, types: ['node'], outDir: moduleResolution },
        files: [`program.${extension}`],
      },
      [configWithoutNode]: {
        compilerOptions: { ...options, types: [], noEmit: true },
        files: [`without-node.${extension}`],
      },
    },
    commands: [
      [bin('tsc'), '-p', config],
      ['node', `typescript/${moduleResolution}/program.${extension.replace('ts', 'js')}`],
      [bin('tsc'), '-p', configWithoutNode],
    ],
  }
}

export const projects: readonly Project[] = [
  typescript('node', 'commonjs', 'ts'),
  typescript('node16', 'node16', 'ts'),
  typescript('nodenext', 'nodenext', 'mts'),
  typescript('bundler', 'esnext', 'mts'),
  jest('CommonJS', { testMatch: ['**/jest/*.spec.cjs'] }),
  jest('ES modules', { testMatch: ['**/jest/*.spec.mjs'], transform: {} }, ['--experimental-vm-modules']),
  jest('ts-jest', { testMatch: ['**/jest/*.spec.ts'], transform: { '\\.ts$': ['ts-jest', { tsconfig: tsJest }] } }),
  vitest('forks'),
  vitest('threads'),
  vitest('vmThreads'),
  {
    name: 'Mocha',
    node: 'the oldest Node.js',
    commands: [[bin('mocha'), '--timeout', String(TEST_MS_MAX), 'mocha/*.spec.cjs']],
  },
  {
    name: 'node:test',
    node: 'the oldest Node.js',
    commands: [['node', '--test', 'node-test/broker.spec.mjs', 'node-test/forgotten.spec.mjs']],
  },
]
