/** Names of the listeners' settings in errors: the flags of `hedgerow serve`, or the library's options. */
export type SettingNames = Readonly<Record<keyof typeof FLAG_NAMES, string>>;

export const FLAG_NAMES = {
  httpAddr: "--http-addr",
  httpHosts: "--http-hosts",
  corsOrigin: "--cors-origin",
  clientTokenFile: "--client-token-file",
  clientTokens: "--client-tokens",
  clientTlsCert: "--client-tls-cert",
  clientTlsKey: "--client-tls-key",
};
