/** The encoding of a principal in an Envelope request. */
import { bool, message, string } from '../schema.js'

export const DefaultPrincipalData = message({
  name: 'DefaultPrincipalData',
  versions: '0',
  flexible: '0+',
  fields: { type: string, name: string, tokenAuthenticated: bool },
})
