/** The path under which a reverse proxy serves the console, such as '/kafka', or ''. All pages are directly below it. */
export const PATH_PREFIX = new URL('.', location.href).pathname.slice(0, -1)

/** Converts a path of the console, such as /api/topics, to an address for the browser. */
export function addressOf(path: string): string {
  return PATH_PREFIX !== '' && path.startsWith('/') ? `.${path}` : path
}
