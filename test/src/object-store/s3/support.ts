import { promises as dns } from 'node:dns'
import type { TestContext } from 'node:test'
import type { BucketLocation } from '#src/config/tiering/store-url.js'
import type { Variables } from '#src/object-store/s3/aws-profile.js'
import type { S3Limits } from '#src/object-store/s3/bucket-client.js'
import { openS3Store } from '#src/object-store/s3/s3-store.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { type MockRequest, MockS3 } from '../../../support/stores/mock-s3.js'
import { writeInto } from '../../../support/system/scratch-folder.js'

export const KEY = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'hunter2' }

interface Choices {
  readonly location?: Partial<BucketLocation>
  readonly variables?: Variables
  readonly limits?: Partial<S3Limits>
}

/** A bucket with the object `own/k`. Every endpoint of its stores is the mock, and their home folder is a new one. */
export async function mockBucket(context: TestContext, tls?: Parameters<MockS3['listen']>[0]) {
  const mock = await new MockS3().listen(tls)
  const home = makeTemporaryDirectory()
  context.after(mock.close)
  context.after(home.remove)
  mock.objects.set('own/k', Buffer.from('0123456789'))
  const own = { HOME: home.path, AWS_ENDPOINT_URL: mock.endpoint, AWS_EC2_METADATA_SERVICE_ENDPOINT: mock.endpoint }
  const open = ({ location, variables = KEY, limits }: Choices = {}) => {
    const store = openS3Store(
      { kind: 'bucket', bucket: 'records', prefix: 'own/', partBytes: 5 * 2 ** 20, ...location },
      { ...own, ...variables },
      { backOffMs: 1, attemptsMax: 3, ...limits },
    )
    context.after(() => store.close())
    return store
  }
  const file = (name: string, text: string) => writeInto(home.path, name, text)
  return { mock, open, file }
}

/** The key and the region with which a request is signed. */
export function signerOf({ headers }: MockRequest): string {
  return (
    /Credential=([^/]+)\/\d{8}\/([^/]+)\//
      .exec(headers.authorization ?? '')
      ?.slice(1)
      .join(' ') ?? ''
  )
}

/** Only these names have an address, and no name server is asked. */
export function mockNames(context: TestContext, addresses: Readonly<Record<string, string>> = {}): void {
  context.mock.method(dns, 'lookup', async (host: string) => {
    if (host in addresses) return [{ address: addresses[host], family: 4 }]
    throw Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND' })
  })
}
