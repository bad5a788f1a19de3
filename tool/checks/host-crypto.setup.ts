/**
 * Chooses the cryptography with which each test file starts. Files share a process, and one that starts a server
 * switches that process to Node's.
 *
 * The tests of links and transports use the JavaScript that a page runs. All other tests take X25519 from Node, which
 * returns the same bytes (`native-crypto.test.ts`), because handshakes would otherwise take a seventh of their time.
 * Node's cipher is no faster for small frames.
 */

import { expect } from "vitest";
import { useNativeCrypto } from "../../src/client/node/native-crypto.ts";
import { hostCrypto } from "../../src/host/wire/host-crypto.ts";

useNativeCrypto();
hostCrypto.cipher = undefined;
if (/\/src\/(host|client\/node)\//.test(expect.getState().testPath!)) hostCrypto.curve = undefined;
