/**
 * Asks two SDKs of AWS where they would send requests, and checks or writes the file with their answers. A quick test
 * compares Ottla with that file. The SDKs only record requests, and send none.
 */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { runOrThrow } from '../../harness/process.js'
import {
  AWS_ANSWERS_FILE,
  AWS_CASES,
  describeRequest,
  prepareHome,
  withDefaults,
} from '../../support/stores/aws-cases.js'
import { atEnd } from '../../support/system/at-end.js'
import { npmPackages, pythonPackages } from '../cache.js'
import { versions } from '../versions.js'

interface PreparedCase {
  readonly bucket: string
  readonly variables: Record<string, string>
}

interface SdkRequest {
  readonly protocol: string
  readonly path: string
  readonly headers: { readonly host: string; readonly authorization: string }
}

export async function checkSdkAnswers(writes: boolean): Promise<void> {
  const folder = makeTemporaryDirectory()
  await using _folder = atEnd(() => folder.remove())
  const inputs = AWS_CASES.map(withDefaults)
  // Each case has its own home folder, because the SDK for JavaScript reads each path only once.
  const cases = inputs.map((input, at) => ({ ...input, variables: prepareHome(join(folder.path, `${at}`), input) }))
  const [botocore, javaScript] = [await askBotocore(cases), await askJavaScript(cases)]
  const lines = inputs.map((input, at) => JSON.stringify({ input, botocore: botocore[at], javaScript: javaScript[at] }))
  if (writes) writeFileSync(AWS_ANSWERS_FILE, gzipSync(lines.join('\n')))
  assert.deepEqual(String(gunzipSync(readFileSync(AWS_ANSWERS_FILE))).split('\n'), lines)
}

async function askBotocore(cases: readonly PreparedCase[]): Promise<string[][]> {
  const python = await pythonPackages('botocore', { botocore: versions.botocore })
  const options = { input: JSON.stringify(cases), timeoutMs: 600_000 }
  const { stdout } = await runOrThrow(python, ['test/compat/object-store/botocore-requests.py'], options)
  const describe = (request: [string, string] | null) => (request === null ? 'refused' : describeRequest(...request))
  return stdout
    .trim()
    .split('\n')
    .map(line => JSON.parse(line).map(describe))
}

async function askJavaScript(cases: readonly PreparedCase[]): Promise<string[][]> {
  const packages = { '@aws-sdk/client-s3': versions.awsS3Client, '@aws-sdk/client-sts': versions.awsStsClient }
  const load = createRequire(join(await npmPackages('aws-sdk', packages), 'package.json'))
  const [{ S3 }, { STS }] = Object.keys(packages).map(name => load(name))
  const { env } = process
  const answers: string[][] = []
  try {
    for (const { bucket, variables } of cases) {
      process.env = variables
      answers.push([
        await recordRequest(async options => new S3(options).getObject({ Bucket: bucket, Key: 'k' })),
        await recordRequest(async options => new STS(options).getCallerIdentity({})),
      ])
    }
    return answers
  } finally {
    process.env = env
  }
}

async function recordRequest(call: (options: object) => Promise<unknown>): Promise<string> {
  let answer = 'refused'
  const handle = async ({ protocol, path, headers }: SdkRequest) => {
    answer = describeRequest(`${protocol}//${headers.host}${path}`, headers.authorization)
    throw new Error('recorded')
  }
  const credentials = { accessKeyId: 'id', secretAccessKey: 'secret' }
  await call({ credentials, maxAttempts: 1, requestHandler: { handle } }).catch(() => {})
  return answer
}
