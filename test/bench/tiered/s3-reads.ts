import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { AwsClient } from 'aws4fetch'
import { type S3Server, type S3ServerName, startS3Server } from '../../compat/object-store/servers.js'
import { startStoreProxy } from '../../compat/object-store/store-proxy.js'
import { type Kind, ottla, type Running, removeDirectory } from '../brokers.js'
import { describeRounds, publish } from '../page.js'
import { Figures, formatTable, row } from '../table.js'
import { perCpu, rate } from '../works.js'
import { MIB, readArchive, startWithArchive, type TieredBench } from './tiered-broker.js'

const LATENCY_MS = 50
/** The default of `remote.log.reader.threads`. */
const DOWNLOADS = 10

/** Compares one consumer with curl, which downloads whole segments in parallel and discards them. */
export async function s3Reads(bench: TieredBench): Promise<void> {
  const server = await startS3Server(bench.server as S3ServerName)
  const proxy = await startStoreProxy(server.port)
  const figures = new Figures()
  let broker: Running | null = null
  try {
    const url = server.url('', proxy.port)
    broker = await startWithArchive(bench, withVariables(ottla, server.env), 's3', { 'remote.log.storage.url': url })
    proxy.latencyMs = LATENCY_MS
    const { urls, bytes } = await signedSegments(server, proxy.port, bench.mib * MIB)
    await readArchive(bench, broker)
    for (let round = 0; round < bench.rounds; round++) {
      figures.add('rate', 'curl', bytes / MIB / (await download(urls)))
      const read = await readArchive(bench, broker)
      figures.add('rate', 'Ottla', read.mib_s)
      figures.add('cpu', 'Ottla', perCpu.of(read))
    }
  } finally {
    await broker?.stop('SIGKILL')
    proxy.close()
    await server.stop()
    removeDirectory(join(bench.folder, 's3'))
  }
  const work = `read one partition from ${bench.server} with ${LATENCY_MS} ms`
  const table = formatTable(
    [row(work, rate, figures.of('rate')), row(work, perCpu, figures.of('cpu'))],
    'Ottla',
    'curl',
  )
  publish(null, table, `${describeRounds(bench.rounds)} with ${bench.mib} MiB`)
}

function withVariables(kind: Kind, variables: Readonly<Record<string, string>>): Kind {
  return {
    ...kind,
    command(directory, options) {
      const { file, args } = kind.command(directory, options)
      return { file: 'env', args: [...Object.entries(variables).map(entry => entry.join('=')), file, ...args] }
    },
  }
}

/** The URLs of the first segments, which have about `bytesMin` bytes. */
async function signedSegments(server: S3Server, port: number, bytesMin: number) {
  const { AWS_ACCESS_KEY_ID: accessKeyId = '', AWS_SECRET_ACCESS_KEY: secretAccessKey = '' } = server.env
  const { host: bucket, searchParams } = new URL(server.url())
  const signer = new AwsClient({ accessKeyId, secretAccessKey, service: 's3', region: searchParams.get('region')! })
  const store = server.open()
  const urls: string[] = []
  let bytes = 0
  for await (const page of store.list('')) {
    for (const { key, size } of page) {
      if (!key.endsWith('.log') || bytes + size / 2 > bytesMin) continue
      urls.push((await signer.sign(`http://127.0.0.1:${port}/${bucket}/${key}`, { aws: { signQuery: true } })).url)
      bytes += size
    }
  }
  store.close()
  return { urls, bytes }
}

/** Returns the seconds. */
async function download(urls: readonly string[]): Promise<number> {
  const flags = ['-q', '--fail', '--no-progress-meter', '--noproxy', '*', '--parallel', '--parallel-immediate']
  const targets = urls.flatMap(url => ['--output', '/dev/null', url])
  const begun = performance.now()
  await promisify(execFile)('curl', [...flags, '--parallel-max', String(DOWNLOADS), ...targets])
  return (performance.now() - begun) / 1000
}
