/** Connections by TLS. Node.js's part for it is loaded when the first is wanted: a plain client does without. */
import { isIP } from "node:net";
import type { ConnectionOptions, SecureContext, TLSSocket } from "node:tls";
import { MinikeyError } from "../core/errors.js";
import type { Address } from "./address.js";
import { type ClientWorld, type Link, type LinkEvents, linkOver, reasonOf } from "./world.js";

/** Those of Node.js's `tls.connect`, but for where it connects to. */
export type TlsOptions = Omit<ConnectionOptions, "host" | "port" | "path" | "socket">;

/** The certificates are read once, for all connections. Throws `BAD_REQUEST` when they cannot be used. */
export function tlsConnector(wanted: true | TlsOptions): ClientWorld["connect"] {
  const options = wanted === true ? {} : withoutUndefined(wanted);
  const tls = process.getBuiltinModule("node:tls");
  let secureContext: SecureContext;
  try {
    secureContext = options.secureContext ?? tls.createSecureContext(options);
  } catch (cause) {
    const why = messageOf(cause);
    throw new MinikeyError("BAD_REQUEST", `tls: cannot use the certificate, key or ca: ${why}`, { cause });
  }
  return ({ host, port }: Address, events: LinkEvents): Link => {
    // An address has no name that a server could choose its certificate by.
    const servername = options.servername ?? (isIP(host) === 0 ? host : undefined);
    let socket: TLSSocket;
    try {
      socket = tls.connect({
        ...options,
        secureContext,
        host,
        port,
        ...(servername === undefined ? {} : { servername }),
      });
    } catch (cause) {
      // Node.js checks some options only now.
      process.nextTick(() => events.onLost(`tls: ${messageOf(cause)}`, true));
      return { write: () => false, destroy: () => undefined };
    }
    socket.setNoDelay(true).setKeepAlive(true);
    socket.on("secureConnect", () => events.onConnected());
    socket.on("error", (error: NodeJS.ErrnoException) => {
      // Node.js sets it when it does not trust the certificate, whatever the reason.
      const isUntrusted = Boolean(socket.authorizationError) || codeOf(error) in REFUSALS;
      events.onLost(tlsReasonOf(error), isUntrusted);
    });
    return linkOver(socket, events);
  };
}

/** To Node.js an option that is undefined is not always one that is left out. */
const withoutUndefined = (options: TlsOptions): TlsOptions =>
  Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));

const messageOf = (cause: unknown): string => (cause instanceof Error ? cause.message : String(cause));

/** As `reasonOf`, also for what is wrong with a certificate. */
export function tlsReasonOf(error: NodeJS.ErrnoException): string {
  const code = codeOf(error);
  return REFUSALS[code] ?? REASONS[code] ?? reasonOf(error);
}

/** From OpenSSL 3.2 on, the alerts of `SSLV3` are called those of `SSL/TLS`. */
function codeOf({ code = "", message }: NodeJS.ErrnoException): string {
  return (code === "EPROTO" ? opensslCodeIn(message) : code).replace("SSL/TLS_ALERT", "SSLV3_ALERT");
}

/** A failed write has the reason in its message alone: `…:SSL routines:function:wrong version number:…`. */
function opensslCodeIn(message: string): string {
  const reason = /:SSL routines:[^:]*:([^:]+):/.exec(message)?.[1] ?? "";
  return `ERR_SSL_${reason.toUpperCase().replaceAll(" ", "_")}`;
}

const REASONS: Readonly<Record<string, string | undefined>> = {
  ERR_SSL_WRONG_VERSION_NUMBER: "it does not speak TLS on this port",
  ERR_SSL_SSLV3_ALERT_HANDSHAKE_FAILURE: "it refuses TLS, as a node without --tls-cert does",
  ERR_SSL_PACKET_LENGTH_TOO_LONG: "it does not speak TLS on this port",
  DEPTH_ZERO_SELF_SIGNED_CERT: "its certificate is self-signed, and not among those of ca",
  SELF_SIGNED_CERT_IN_CHAIN: "its certificate is of an authority that is not among those of ca",
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: "its certificate is of an authority that is not among those of ca",
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: "its certificate is of an authority that is not among those of ca",
  CERT_SIGNATURE_FAILURE: "its certificate is of an authority that is not among those of ca",
  CERT_HAS_EXPIRED: "its certificate has expired",
  CERT_NOT_YET_VALID: "its certificate is not valid yet",
};

/** What the other side says of this client's certificate. */
const REFUSALS: Readonly<Record<string, string | undefined>> = {
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: "it asks for a client's certificate (cert and key)",
  ERR_SSL_TLSV1_ALERT_UNKNOWN_CA: "it does not know the authority of this client's certificate",
  ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE: "it refuses this client's certificate",
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED: "this client's certificate has expired",
};
