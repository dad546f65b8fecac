use super::*;

#[test]
fn a_batch_has_the_fields_and_the_checksum_of_the_transaction_builder() {
    let safe = Address::repeat_byte(0x11);
    let receiver = Address::repeat_byte(0x22);
    let mut batch = Batch::new(8_453, safe);
    batch.add_transfer(receiver, U256::from(10).pow(U256::from(20)));

    let hashed = [
        r#"{["chainId","createdAt","meta","transactions","version"]"8453",7000,"#.to_owned(),
        format!(r#"{{["createdFromSafeAddress","name"]"{safe}",null,}},"#),
        format!(r#"[{{["data","to","value"]"0x","{receiver}","100000000000000000000",}}],"1.0",}}"#),
    ];
    let expected = json!({
        "version": "1.0",
        "chainId": "8453",
        "createdAt": 7_000,
        "meta": { "name": "send_ether", "createdFromSafeAddress": safe, "checksum": keccak256(hashed.concat()) },
        "transactions": [{ "to": receiver, "value": "100000000000000000000", "data": "0x" }],
    });
    assert_eq!(batch.document(7_000), expected);
}
