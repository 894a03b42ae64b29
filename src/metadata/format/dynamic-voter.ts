import { StorageFormatError } from './format-error.js'

/** Parses `id@host:port:directory`, an item of `--initial-controllers`. A host with colons is in brackets. */
export function parseDynamicVoter(text: string): { id: number; host: string; port: number; directoryId: string } {
  const at = text.indexOf('@')
  if (at < 0) throw new StorageFormatError('No @ found in dynamic voter string.')
  if (at === 0) throw new StorageFormatError('Invalid @ at beginning of dynamic voter string.')
  const idText = text.slice(0, at)
  if (!/^[+-]?\d{1,10}$/.test(idText) || Number(idText) > 0x7fffffff) {
    throw new StorageFormatError('Failed to parse node id in dynamic voter string.')
  }
  const id = Number(idText)
  if (id < 0) throw new StorageFormatError(`Invalid negative node id ${id} in dynamic voter string.`)
  const rest = text.slice(at + 1)
  if (rest === '') throw new StorageFormatError('No hostname found after node id.')
  const { host, after } = splitHost(rest)
  if (!after.startsWith(':')) throw new StorageFormatError('Port section must start with a colon.')
  const colon = after.indexOf(':', 1)
  if (colon < 0) throw new StorageFormatError('No colon following port could be found.')
  const portText = after.slice(1, colon)
  if (!/^[+-]?\d{1,10}$/.test(portText)) throw new StorageFormatError('Failed to parse port in dynamic voter string.')
  const port = Number(portText)
  if (port < 0 || port > 65_535) throw new StorageFormatError(`Invalid port ${port} in dynamic voter string.`)
  const directoryId = after.slice(colon + 1)
  if (!/^[A-Za-z0-9_-]{22}$/.test(directoryId)) {
    throw new StorageFormatError('Failed to parse directory ID in dynamic voter string.')
  }
  return { id, host, port, directoryId }
}

function splitHost(text: string): { readonly host: string; readonly after: string } {
  if (text.startsWith('[')) {
    const end = text.indexOf(']')
    if (end < 0) throw new StorageFormatError('Hostname began with left bracket, but no right bracket was found.')
    return { host: text.slice(1, end), after: text.slice(end + 1) }
  }
  const end = text.indexOf(':')
  if (end < 0) throw new StorageFormatError('No colon following hostname could be found.')
  return { host: text.slice(0, end), after: text.slice(end) }
}
