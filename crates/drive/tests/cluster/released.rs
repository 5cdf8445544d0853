//! The released items of `splitbrain-drive`.

use test_support::released;

released! {
    mod splitbrain_drive: Driver Inputs Running;
        impl[P: splitbrain::Protocol<Message: splitbrain::serde::Serialize +
            splitbrain::serde::de::DeserializeOwned>] Driver<P>: new tick;
        impl[P: splitbrain::Protocol] Inputs<P>: put;
        impl[P: splitbrain::Protocol] Running<P>: input inputs stop;
}
