//! The hashes from which random triggers are drawn. A draw needs the hash of every block, and a fast chain makes too many
//! to request each header. But the EVM knows the last 256, so one `eth_call` returns them all.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use alloy::primitives::{B256, Bytes, U256};
use alloy::providers::{DynProvider, Provider as _};
use alloy::rpc::types::{Header, TransactionRequest};
use anyhow::{Context as _, Result, bail, ensure};
use futures::{StreamExt as _, TryStreamExt as _};

use crate::feed::Feed;

/// How many headers are requested at a time. From 250 ms away, that is six times what the fastest chain makes.
const PARALLEL_HEADERS: usize = 8;

/// EVM code that runs as a constructor, so no contract has to be deployed. It returns its block's number, and the hashes
/// of the 256 blocks before that one, newest first.
const LIST_HASHES: &[u8] = &[
    0x43, 0x5f, 0x52, // words[0] = block.number
    0x60, 0x01, // depth = 1
    0x5b, 0x80, 0x43, 0x03, 0x40, // loop: hash = blockhash(block.number - depth)
    0x81, 0x60, 0x05, 0x1b, 0x52, // words[depth] = hash
    0x60, 0x01, 0x01, // depth += 1
    0x80, 0x61, 0x01, 0x01, 0x11, 0x60, 0x05, 0x57, // if depth < 257, go to loop
    0x61, 0x20, 0x20, 0x5f, 0xf3, // return 257 words
];

/// The hashes of the blocks that are being searched, by their numbers.
#[derive(Default)]
pub(super) struct BlockHashes(BTreeMap<u64, B256>);

impl BlockHashes {
    /// The hash of each of these blocks, which the feed must have reached. Those of other blocks are forgotten.
    pub(super) async fn of(
        &mut self,
        blocks: RangeInclusive<u64>,
        feed: &Feed,
        rpc: &DynProvider,
    ) -> Result<&BTreeMap<u64, B256>> {
        let of_feed = blocks.clone().filter_map(|block| Some((block, feed.block_hash(block)?)));
        self.0.extend(of_feed);
        if let Some(newest_missing) = self.missing(&blocks).last() {
            match hashes_before(newest_missing + 1, rpc).await {
                Ok(hashes) => self.0.extend(hashes),
                Err(error) => tracing::debug!(%error, "the hashes of blocks are read one by one"),
            }
        }
        let headers = read_headers(self.missing(&blocks), rpc).await?;
        self.0.extend(headers.iter().map(|header| (header.number, header.hash)));
        self.0.retain(|block, _| blocks.contains(block));
        Ok(&self.0)
    }

    fn missing(&self, blocks: &RangeInclusive<u64>) -> Vec<u64> {
        blocks.clone().filter(|block| !self.0.contains_key(block)).collect()
    }
}

/// The headers of these blocks, in any order.
pub(super) async fn read_headers(blocks: Vec<u64>, rpc: &DynProvider) -> Result<Vec<Header>> {
    let reads: Vec<_> = blocks.into_iter().map(|block| read_header(block, rpc)).collect();
    futures::stream::iter(reads).buffer_unordered(PARALLEL_HEADERS).try_collect().await
}

async fn read_header(block: u64, rpc: &DynProvider) -> Result<Header> {
    let found = rpc.get_block_by_number(block.into()).await?;
    Ok(found.context("the RPC lacks a block")?.header)
}

async fn hashes_before(block: u64, rpc: &DynProvider) -> Result<Vec<(u64, B256)>> {
    let request = TransactionRequest::default().input(Bytes::from_static(LIST_HASHES).into());
    let returned = rpc.call(request).block(block.into()).await?;
    decode_hashes(block, &returned)
}

/// Reads what [`LIST_HASHES`] has returned at this block.
fn decode_hashes(block: u64, returned: &[u8]) -> Result<Vec<(u64, B256)>> {
    let ([number, hashes @ ..], _) = returned.as_chunks::<32>() else { bail!("the call returns nothing") };
    // On some rollups, contracts see the numbers of another chain, and hashes that no header has.
    ensure!(U256::from_be_bytes(*number) == U256::from(block), "the call has run in another block");
    let newest_first = (0..block).rev().zip(hashes.iter().map(B256::from));
    Ok(newest_first.filter(|(_, hash)| !hash.is_zero()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(numbers: &[u8]) -> Vec<u8> {
        numbers.iter().flat_map(|number| B256::with_last_byte(*number).0).collect()
    }

    #[test]
    fn only_hashes_that_the_evm_has_known_in_the_right_block_are_taken() {
        let hash = B256::with_last_byte;
        let cases = [
            ("newest first", words(&[9, 1, 2]), Some(vec![(8, hash(1)), (7, hash(2))])),
            ("one is unknown", words(&[9, 0, 2]), Some(vec![(7, hash(2))])),
            ("another block", words(&[10, 1, 2]), None),
            ("no answer", Vec::new(), None),
        ];
        for (case, returned, hashes) in cases {
            assert_eq!(decode_hashes(9, &returned).ok(), hashes, "{case}");
        }
    }
}
