//! The engine of the playground, with the default models. `packaging/playground/build` compiles it.

splitbrain_page::export!(splitbrain_models::catalog());
