/**
 * Each test file starts with the cryptography of a page. Files share a process, and one that starts a server switches
 * that process to Node's.
 */

import { hostCrypto } from "../../src/host/wire/host-crypto.ts";

hostCrypto.curve = hostCrypto.cipher = undefined;
