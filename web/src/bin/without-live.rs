//! The lab without its live mode. A web server sends this smaller program unless the address asks for that mode.

fn main() {
    zebu_web::root::start();
}
