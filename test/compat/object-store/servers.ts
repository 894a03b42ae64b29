/** Three S3 servers from conda-forge, each on loopback with one bucket and dummy credentials. */

import assert from 'node:assert/strict'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { AwsClient } from 'aws4fetch'
import { type BucketLocation, parseStoreUrl } from '#src/config/tiering/store-url.js'
import type { ObjectStore } from '#src/object-store/object-store.js'
import { openS3Store } from '#src/object-store/s3/s3-store.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'
import { condaPackages } from '../cache.js'

export const S3_SERVERS = ['seaweedfs', 'minio', 'garage'] as const
export type S3ServerName = (typeof S3_SERVERS)[number]

/** The key with which MinIO encrypts on request. */
export const KMS_KEY = 'test-key'
const HOST = '127.0.0.1'
const BUCKET = 'records'
const REGION = 'us-east-1'
/** Garage accepts only keys of this form. */
const KEY = { accessKeyId: `GK${'0'.repeat(24)}`, secretAccessKey: 'd'.repeat(64) }

export interface S3Server {
  readonly port: number
  /** The variables for a process that uses the server. They keep it from AWS's files. */
  readonly env: Readonly<Record<string, string>>
  /** The URL of a store in the bucket. `port` may be that of a proxy. */
  url(prefix?: string, port?: number): string
  /** Opens such a URL with the credentials. */
  open(url?: string): ObjectStore
  /** A signed request. The path begins with the key. */
  request(method: string, path: string, body?: string): Promise<Response>
  /** A signed request that must succeed. The path begins with a bucket, or is empty for STS. */
  call(method: string, path: string, body?: string, headers?: Record<string, string>): Promise<string>
  /** Ends the server and deletes its data. */
  stop(): Promise<void>
}

interface Recipe {
  readonly packages: Readonly<Record<string, string>>
  /** `port` is the first of eight free ones, and the one for S3. */
  command(programs: string, folder: string, port: number): string[]
  /** The files that the server leaves outside of its folder. */
  leftovers?(port: number): string[]
  /** Is repeated until it succeeds. */
  prepare?(programs: string, folder: string): Promise<void>
}

const SEAWEED_PARTS = ['s3', 'master', 'volume', 'filer']

const RECIPES: Readonly<Record<S3ServerName, Recipe>> = {
  seaweedfs: {
    packages: { seaweedfs: '4.18' },
    leftovers: port => SEAWEED_PARTS.map((part, at) => `/tmp/seaweedfs-${part}-grpc-${port + 2 * at + 1}.sock`),
    command(programs, folder, port) {
      const credentials = [{ accessKey: KEY.accessKeyId, secretKey: KEY.secretAccessKey }]
      const identities = [{ name: 'test', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }]
      writeFileSync(join(folder, 's3.json'), JSON.stringify({ identities }))
      const ports = SEAWEED_PARTS.flatMap((part, at) => [
        `-${part}.port=${port + 2 * at}`,
        `-${part}.port.grpc=${port + 2 * at + 1}`,
      ])
      return [
        ...[join(programs, 'weed'), 'server', `-dir=${folder}`, `-ip=${HOST}`, `-ip.bind=${HOST}`, ...ports],
        ...['-master.telemetry=false', '-master.raftHashicorp', '-master.volumeSizeLimitMB=1024', '-volume.max=100'],
        ...['-s3', `-s3.ip.bind=${HOST}`, `-s3.config=${join(folder, 's3.json')}`, '-s3.port.iceberg=0'],
        ...['s3', 'filer'].map(part => `-${part}.localSocket=${join(folder, `${part}.sock`)}`),
      ]
    },
  },
  minio: {
    packages: { 'minio-server': '2025.01.20.14.49.07' },
    command: (programs, folder, port) => [
      ...['env', `MINIO_ROOT_USER=${KEY.accessKeyId}`, `MINIO_ROOT_PASSWORD=${KEY.secretAccessKey}`],
      `MINIO_KMS_SECRET_KEY=${KMS_KEY}:${Buffer.alloc(32).toString('base64')}`,
      ...['MINIO_UPDATE=off', 'MINIO_BROWSER=off', 'MINIO_CALLHOME_ENABLE=off', join(programs, 'minio'), 'server'],
      ...['--quiet', '--address', `${HOST}:${port}`, '--certs-dir', join(folder, 'certs'), join(folder, 'data')],
    ],
  },
  garage: {
    packages: { garage: '2.2.0' },
    command(programs, folder, port) {
      const settings = `metadata_dir = "${folder}/meta"
data_dir = "${folder}/data"
replication_factor = 1
compression_level = "none"
rpc_bind_addr = "${HOST}:${port + 1}"
rpc_public_addr = "${HOST}:${port + 1}"
rpc_secret = "${'0'.repeat(64)}"
[s3_api]
s3_region = "${REGION}"
api_bind_addr = "${HOST}:${port}"
`
      writeFileSync(join(folder, 'garage.toml'), settings)
      return ['env', 'RUST_LOG=warn', join(programs, 'garage'), '--config', join(folder, 'garage.toml'), 'server']
    },
    async prepare(programs, folder) {
      const garage = (...args: string[]) =>
        runOrThrow(join(programs, 'garage'), ['--config', join(folder, 'garage.toml'), ...args])
      const [node] = (await garage('node', 'id', '--quiet')).stdout.split('@')
      await garage('layout', 'assign', '--zone', 'one', '--capacity', '100G', node!)
      await garage('layout', 'apply', '--version', '1')
      await garage('key', 'import', '--yes', KEY.accessKeyId, KEY.secretAccessKey)
      await garage('key', 'allow', '--create-bucket', KEY.accessKeyId)
    },
  },
}

/** Installs the server if necessary, and resolves when its empty bucket takes objects. */
export async function startS3Server(name: S3ServerName): Promise<S3Server> {
  const programs = await condaPackages(name, RECIPES[name].packages)
  const folder = makeTemporaryDirectory()
  const port = await freePort(8)
  const program = new Program(`s3-${name}`, RECIPES[name].command(programs, folder.path, port))
  const client = new AwsClient({ ...KEY, service: 's3', region: REGION, retries: 0 })
  const env = {
    AWS_ACCESS_KEY_ID: KEY.accessKeyId,
    AWS_SECRET_ACCESS_KEY: KEY.secretAccessKey,
    AWS_CONFIG_FILE: join(folder.path, 'no-config'),
    AWS_SHARED_CREDENTIALS_FILE: join(folder.path, 'no-credentials'),
  }
  const server: S3Server = {
    port,
    env,
    url: (prefix = '', at = port) => `s3://${BUCKET}/${prefix}?endpoint=http://${HOST}:${at}&region=${REGION}`,
    open: (url = server.url()) => openS3Store(parseStoreUrl(url) as BucketLocation, env),
    request: (method, path, body) =>
      client.fetch(`http://${HOST}:${port}/${BUCKET}${path === '' ? '' : `/${path}`}`, { method, body: body ?? null }),
    async call(method, path, body, headers = {}) {
      const aws = { service: path === '' ? 'sts' : 's3' }
      const answer = await client.fetch(`http://${HOST}:${port}/${path}`, { method, body: body ?? null, headers, aws })
      const text = await answer.text()
      if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${text}`)
      return text
    },
    async stop() {
      await program.stop('SIGKILL')
      await folder.remove()
      for (const path of RECIPES[name].leftovers?.(port) ?? []) rmSync(path, { force: true })
    },
  }
  try {
    await eventually(async () => RECIPES[name].prepare?.(programs, folder.path), 60_000)
    await eventually(() => makeBucket(server), 60_000)
    return server
  } catch (error) {
    await server.stop()
    throw new Error(`${name} did not start: see ${program.logFile}`, { cause: error })
  }
}

/** Leaves a multipart upload with one part behind, as an interrupted client does. */
export async function beginUpload(server: S3Server, key: string): Promise<void> {
  const path = key.split('/').map(encodeURIComponent).join('/')
  const text = await (await server.request('POST', `${path}?uploads`)).text()
  const id = /<UploadId>(.+)<\/UploadId>/.exec(text)?.[1] ?? assert.fail(text)
  const part = await server.request('PUT', `${path}?partNumber=1&uploadId=${encodeURIComponent(id)}`, 'part')
  assert.ok(part.ok, await part.text())
}

async function makeBucket(server: S3Server): Promise<void> {
  // A new SeaweedFS holds back its second object for about 15 seconds.
  const probe = [
    ['PUT', 'probe/key'],
    ['DELETE', 'probe/key'],
  ] as const
  for (const [method, key] of [['PUT', ''] as const, ...probe, ...probe]) {
    const answer = await server.request(method, key, method === 'PUT' && key !== '' ? 'x' : undefined)
    const text = await answer.text()
    // The status 409 means that an earlier attempt has made the bucket.
    if (!answer.ok && answer.status !== 409) throw new Error(`${method} ${key}: ${answer.status} ${text}`)
  }
}
